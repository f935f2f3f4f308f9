"""Protocol buffers, in which CometBFT talks to the application and to the signer."""

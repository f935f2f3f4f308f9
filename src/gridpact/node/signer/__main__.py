"""Entry point of the signer process: `python -m gridpact.node.signer FOLDER`."""

import sys

from gridpact.node.signer.process import main

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

"""Entry point of the signer process: `python -m gridpact.node.signer FOLDER`."""

import sys

from gridpact.core.startup import tune_process

if __name__ == "__main__":
    tune_process()
    from gridpact.node.signer.process import main

    sys.exit(main(sys.argv[1:]))

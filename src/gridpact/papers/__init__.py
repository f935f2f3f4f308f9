"""The five papers on which gridpact builds: a folder for each, with its experiments and claims.

Each folder's `paper` module declares the paper's page in the terms of `outline.py`, and `report.py`
renders it. The folder `protocols` compares the consensus protocols of all papers.
"""

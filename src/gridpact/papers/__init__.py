"""The five papers on which gridpact builds: a folder for each, with its experiments and claims."""

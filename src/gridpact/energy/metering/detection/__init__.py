"""Detection of unknown meter file formats. It proposes a profile, and the reader applies it."""

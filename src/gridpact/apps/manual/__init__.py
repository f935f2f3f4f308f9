"""The manual as a site of plain files, which opens from a disk and loads nothing from elsewhere."""

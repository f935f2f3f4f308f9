"""Assembly of the web app's sections and the manual into the site of a folder or a scenario."""

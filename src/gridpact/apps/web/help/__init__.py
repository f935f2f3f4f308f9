"""Short instructions for tasks in the browser, as one Markdown file per topic and language."""

"""The partners' oversight of the office: confirmed readings, releases and notices."""

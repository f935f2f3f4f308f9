"""First days of changed values, and corrections of invoiced periods."""

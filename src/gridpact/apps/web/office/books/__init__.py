"""The year's books and members' gains."""

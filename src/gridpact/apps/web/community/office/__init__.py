"""Pages for who runs an energy community: the commands of `gridpact community` as buttons."""

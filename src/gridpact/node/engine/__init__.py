"""The engine interface, and the engines that run in one process: embedded, batch and memory."""

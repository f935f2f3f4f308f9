"""The validators' standing decisions, which `governance` changes and other folders read."""

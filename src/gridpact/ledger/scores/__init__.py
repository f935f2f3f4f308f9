"""Members' and validators' scores, and the voting weights and elections that follow from them."""

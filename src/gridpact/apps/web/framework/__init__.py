"""The parts that all pages share: request context, forms, rendering and errors."""

"""All slots of a day clear together, so that an order may want several of them or none."""

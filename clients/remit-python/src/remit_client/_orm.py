"""Finds the ORM integration for a model. Neither ORM is a dependency, so each is imported on first use."""

from functools import lru_cache
from typing import Any

from .typed import ResourceType


@lru_cache(maxsize=256)
def model_table(kind: ResourceType[Any, Any, Any], model: Any) -> Any:
    if hasattr(getattr(model, "_meta", None), "concrete_model"):
        from ._django_orm import ModelTable as DjangoTable

        return DjangoTable.of(kind, model)
    from .sqlalchemy import ModelTable

    return ModelTable.of(kind, model)

"""The addresses of a billing period's pages."""

from gridpact.apps.web.office.run_link import locate_run
from gridpact.community.views.billing.periods import BillingPeriod

PATH = "/office/closing"


class Period(BillingPeriod):
    """A billing period with the addresses of its pages."""

    __slots__ = ()

    @property
    def path(self) -> str:
        """The address of the period's page."""
        return f"{PATH}/{self.name}"

    @property
    def run_path(self) -> str:
        """The address of the period's monthly run."""
        return locate_run(self.name)

"""The breakdown that `verify` prints for an invoice."""

from types import SimpleNamespace

import pytest

from gridpact.community.views.proofs.comparison import compare_with_proof
from gridpact.core.model import BillLine, LineKind
from gridpact.ledger.days.types import midnight_s

XML = b"""<Invoice>
<ExchangedDocument><ID>1</ID><TypeCode>380</TypeCode></ExchangedDocument>
<IncludedSupplyChainTradeLineItem>
<NetPriceProductTradePrice><ChargeAmount>0.135</ChargeAmount></NetPriceProductTradePrice>
<BilledQuantity unitCode="KWH">2</BilledQuantity><LineTotalAmount>0.27</LineTotalAmount>
</IncludedSupplyChainTradeLineItem>
<ApplicableHeaderTradeSettlement><InvoiceCurrencyCode>EUR</InvoiceCurrencyCode>
<ApplicableTradeTax><CalculatedAmount>0</CalculatedAmount><BasisAmount>0.27</BasisAmount>
</ApplicableTradeTax>
<BillingSpecifiedPeriod><DateTimeString>20261101</DateTimeString></BillingSpecifiedPeriod>
<SpecifiedTradeSettlementHeaderMonetarySummation>
<LineTotalAmount>0.27</LineTotalAmount><TaxBasisTotalAmount>0.27</TaxBasisTotalAmount>
<GrandTotalAmount>0.27</GrandTotalAmount><DuePayableAmount>0.27</DuePayableAmount>
</SpecifiedTradeSettlementHeaderMonetarySummation></ApplicableHeaderTradeSettlement>
</Invoice>"""


@pytest.mark.parametrize(("amount_nano", "differs"), [(272_000_000, False), (276_000_000, True)])
def test_a_difference_from_rounding_is_explained(amount_nano, differs):
    start_s, reference = midnight_s("2026-11-05"), "community.2026-11-05.traded"
    line = BillLine(start_s, LineKind.PURCHASE, 0, reference, 2000, 0, -amount_nano)
    texts = compare_with_proof(XML, SimpleNamespace(key="bill/m1/2026-11", lines=[line])).texts
    assert any("rounds each row separately" in text for text in texts) == differs

"""The words that banks use in tables, in a normalized spelling."""

import re
from unicodedata import combining, normalize


def normalize_word(text: str) -> str:
    """Remove case, accents and punctuation, so that `Währung:` equals `Waehrung`."""
    letters = "".join(c for c in normalize("NFKD", text.casefold()) if not combining(c))
    return " ".join(re.findall(r"[^\W_]+", re.sub("(?<=[aou])e", "", letters)))


def _words(text: str) -> tuple[str, ...]:
    return tuple(normalize_word(word) for word in text.split(","))


COLUMNS = {
    "date": _words("""
        buchungstag, buchungsdatum, buchung, booking date, booked date, date booked, posting date,
        posted date, post date, boekdatum, boekingsdatum, date de comptabilisation,
        date comptable, data contabile, fecha contable, bokföringsdag, bokföringsdatum,
        kirjauspäivä, data księgowania, datum,
        transaction date, completed date, date completed,
        date completed utc, date, transactiedatum, date opération, date de l'opération,
        date d'opération, data operazione, fecha operación, fecha, data, dato"""),
    "net": _words("netto, net, net amount, total amount"),
    "amount": _words("""
        betrag, umsatz, zahlungsbetrag, amount, payment amount, transaction amount, bedrag,
        transactiebedrag, montant, importo, importe, belopp, beløb, beløp, määrä, kwota, částka,
        buchungsbetrag, brutto, gross"""),
    "credit": _words("""
        haben, gutschrift, eingang, einnahme, einnahmen, credit, credits, credit amount, paid in,
        money in, deposit, deposits, bij, entrate, accrediti, avere, abono, haber"""),
    "debit": _words("""
        soll, belastung, lastschrift, ausgang, ausgabe, ausgaben, debit, debits, debit amount,
        paid out, money out, withdrawal, withdrawals, af, debet, uscite, addebiti, dare, cargo,
        debe"""),
    "balance": _words("""
        saldo, kontostand, saldo nach buchung, guthaben, balance, running balance, running bal,
        runningbalance, account balance, saldo na mutatie, saldo na trn, solde,
        saldo po operacji"""),
    "fee": _words("gebühr, gebühren, fee, fees, total fees"),
    "original": _words("lastschrift ursprungsbetrag"),
    "currency": _words("""
        währung, whg, currency, payment currency, ccy, munt, muntsoort, devise, divisa, moneda,
        buchungswährung, valutacode, valuuta, waluta, měna"""),
    "direction": _words("""
        s/h, soll/haben, soll-haben-kennzeichen, haben/soll, af bij, bij af, debet/credit,
        credit/debet, creditdebet, debit/credit, credit/debit, d/c, c/d, d/k, dr/cr, cr/dr,
        cdtdbtind, credit debit indicator, direction, richtung, sens, segno, vorzeichen, sign"""),
    "status": _words("status, state, buchungsstatus, transaction status, statut, stato, estado"),
    "account": _words("""
        auftragskonto, iban auftragskonto, eigene iban, eigenes konto, rekening, rekeningnummer,
        iban auftraggeberkonto, iban/bban, account, account number, own account"""),
    "iban": _words("""
        partner iban, iban zahlungsbeteiligter, kontonummer/iban, tegenrekening,
        tegenrekeningnummer, tegenrekening iban/bban, counterparty iban, beneficiary iban,
        gegenkonto, gegenkonto iban, iban auftraggeber/empfänger, iban"""),
    "name": _words("""
        partnername, partner name, name zahlungsbeteiligter, begünstigter/zahlungspflichtiger,
        empfänger/zahlungspflichtiger, auftraggeber/empfänger, begünstigter/auftraggeber,
        naam tegenpartij, naam/omschrijving, counterparty name, name, naam, counterparty,
        counter party"""),
    "payer": _words("zahlungspflichtige*r, zahlungspflichtiger, auftraggeber, payer, payer name"),
    "payee": _words("zahlungsempfänger*in, zahlungsempfänger, empfänger, payee, payee name"),
    "remittance": _words("""
        verwendungszweck, zweck, zahlungsreferenz, zahlungsgrund,
        mitteilung, mitteilungen, payment reference, reference, remittance information,
        betalingskenmerk, mededeling, communication, communications, causale"""),
    "end_to_end_id": _words("kundenreferenz (end-to-end), end-to-end-referenz, end to end id"),
    "mandate_id": _words("mandatsreferenz, mandats id, mandate id, machtigingskenmerk"),
    "batch_id": _words("sammlerreferenz, batch id"),
    "text": _words("""
        text, buchungstext, umsatztext, buchungs-details, beschreibung, description, memo,
        narrative, omschrijving, mededelingen, libellé, descrizione, concepto,
        vorgang/verwendungszweck"""),
    "card": _words("card member, cardmember, cardholder, credit card, kreditkarte"),
}
"""Column names by role. Within a role, an earlier name takes precedence."""

DEBIT_MARKS = {"-", *_words("""
    s, soll, af, d, db, dr, dbit, debit, debet, out, outgoing, ausgang, ausgabe, belastung, dare,
    cargo, expense, withdrawal""")}  # fmt: skip
CREDIT_MARKS = {"+", *_words("""
    h, haben, bij, c, k, cr, crdt, credit, kredit, in, incoming, eingang, einnahme, gutschrift,
    avere, abono, income, deposit""")}  # fmt: skip

TRANSFER_TYPES = set(_words("""
    überweisung, sepa-überweisung, überweisungsgutschrift, überweisungsgutschr, gutschr überweisung,
    echtzeitüberweisung, echtzeit-gutschrift, dauerauftragsgutschrift, dauerauftragsgutschr,
    gutschr überw dauerauftr, credit transfer, sepa credit transfer, overschrijving,
    sepa overboeking, virement, virement sepa, bonifico"""))  # fmt: skip
"""Transaction types of a credit transfer. Banks call a collected debit a credit or Gutschrift."""

PENDING = set(_words("umsatz vorgemerkt, vorgemerkt, pending, reserviert, reserverat, reserved"))
"""Marks of a pending row, which banks also write outside a status column."""
OUTSTANDING = PENDING | set(_words("""
    offen, ausstehend, in bearbeitung, pdng, scheduled, processing, en attente, in behandeling,
    autorizzato"""))  # fmt: skip
NOT_EXECUTED = OUTSTANDING | set(_words("""
    abgelehnt, storniert, nicht ausgeführt, fehlgeschlagen, reverted, declined, denied, rejected,
    failed, cancelled, canceled"""))  # fmt: skip
EXECUTED = set(_words("""
    gebucht, umsatz gebucht, ausgeführt, abgeschlossen, book, booked, completed, complete, posted,
    cleared, settled, executed, exécuté, accepté, geaccepteerd, eseguito, contabilizzato, utförd,
    udført"""))  # fmt: skip

HOLDS = set(_words("account hold for open authorization, einbehaltung für offene autorisierung"))
RELEASES = set(_words("reversal of general account hold, rückbuchung allgemeiner einbehaltung"))
TRANSACTION_ID = _words("transaction id, transaktionscode")
RELATED_ID = _words("reference txn id, zugehöriger transaktionscode")
BALANCE_IMPACT = _words("balance impact, auswirkung auf guthaben")
"""Names of the column in which `Memo` marks a row that moves no money, such as an authorization."""


def _label(words: str) -> re.Pattern[str]:
    """Match one of the words, optionally followed by a date or a currency."""
    suffix = r"( (am|vom|per|zum|au|al|on|at|as|of|in|eur|chf|\d+))*"
    return re.compile(f"({'|'.join(_words(words))}){suffix}")


OPENING_BALANCE = _label("""
    anfangssaldo, startsaldo, alter saldo, alter kontostand, letzter kontostand, saldovortrag,
    opening balance, beginning balance, balance brought forward, beginsaldo, solde initial,
    ancien solde, saldo iniziale, saldo inicial, saldo anterior, algsaldo, likutis pradžiai,
    sākuma atlikums""")
CLOSING_BALANCE = _label("""
    endsaldo, schlusssaldo, neuer saldo, neuer kontostand, closing balance, ending balance,
    eindsaldo, solde final, nouveau solde, saldo finale, saldo final, lõppsaldo,
    likutis pabaigai, beigu atlikums""")
BALANCE = _label("kontostand, saldo, tagessaldo, balance, solde")
TOTAL = _label("""
    summe, summen, gesamt, gesamtsumme, umsatztotal, sum, total, totals, totaal, totale,
    total credits, total debits, käive, apyvarta, apgrozījums""")
LABELS = {
    "opening": OPENING_BALANCE,
    "closing": CLOSING_BALANCE,
    "balance": BALANCE,
    "total": TOTAL,
}
"""Patterns of the rows that are no transactions, by their kind."""

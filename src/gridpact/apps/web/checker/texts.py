"""The texts of the checker page, by the keys that its markup and scripts use.

The scripts insert the values, so each parameter here is its own placeholder.
"""

from gridpact.core.text.translation import Message

TEXTS = {
    "back": Message("← Back"),
    "switch": Message("Language"),
    "title": Message("Is my bill right?"),
    "intro": Message(
        "Check an invoice, a credit note or a cancellation for electricity from your neighbours. "
        "The file stays on this device."
    ),
    "file": Message("1. Your file"),
    "choose": Message("Choose a PDF or drop it here"),
    "file_hint": Message("The PDF as you received it. A photo or a scan is not enough."),
    "code": Message("2. The check code"),
    "code_hint": Message(
        "32 characters, best from a neighbour's document for the same period. That shows that the "
        "same records hold for everybody."
    ),
    "optional_code": Message("2. A neighbour's check code (optional)"),
    "check": Message("Check"),
    "confirmed": Message("Confirmed by {party}", party="{party}"),
    "unconfirmed": Message("Not confirmed", context="checker"),
    "rejected": Message("Rejected", context="checker"),
    "issued_file": Message("The office issued exactly this file."),
    "confirmed_bill": Message("The records have this. A later bill may have corrected it."),
    "by_code": Message("A check code cannot show who issued this file"),
    "by_code_advice": Message(
        "Its energy fits the code. To have it confirmed, check it on the page of your community "
        "or of a partner."
    ),
    "stated": Message("What the file states"),
    "tell_office": Message("Do not pay it. Show it to the office."),
    "tell_partner": Message("Do not pay it. Show it to this partner: {party}.", party="{party}"),
    "partner_link": Message("Check it independently of the office, on a partner's page"),
    "takes_back": Message("This cancellation takes back {old} in full.", old="{old}"),
    "replaces": Message("This document holds in place of {old}.", old="{old}"),
    "invoice": Message("Invoice {number}", number="{number}"),
    "credit": Message("Credit note {number}", number="{number}"),
    "penalties": Message("Statement of penalties {number}", number="{number}"),
    "cancellation": Message("Cancellation {number}", number="{number}"),
    "who_vouches": Message("Who vouches for the readings"),
    "readings_office": Message("Nobody but the office that issued this document."),
    "readings_witness": Message("The witness {names} confirmed the readings.", names="{names}"),
    "days_confirmed": Message(
        "Days that the witness {names} confirmed: {count}", names="{names}", count="{count}"
    ),
    "days_released": Message(
        "Days that {names} accepted without the witness's confirmation: {count}",
        names="{names}",
        count="{count}",
    ),
    "days_unconfirmed": Message(
        "Days for which nobody but the office vouches: {count}", count="{count}"
    ),
    "how": Message("How the total comes about"),
    "part_energy": Message("Energy", context="checker"),
    "part_transfer": Message("Energy, and side payments from the bargain"),
    "transfer": Message("Side payment from the bargain"),
    "part_charges": Message("Grid energy, or a market's certificates, fees and penalties"),
    "part_corrections": Message("Corrections for earlier days"),
    "part_fee": Message("Fees"),
    "part_vat": Message("VAT", context="checker"),
    "is_proved": Message("in the records"),
    "proved_amount": Message("in the records: {amount}", amount="{amount}"),
    "open_replaced": Message(
        "not in this proof: {amount}, corrected later as the office says. Ask if you do not know "
        "why.",
        amount="{amount}",
    ),
    "open_elsewhere": Message(
        "missing here: {amount}. This must be on the document that you got in place of a "
        "cancelled one. Else this one is wrong.",
        amount="{amount}",
    ),
    "open_quantity": Message("The records have another quantity."),
    "total": Message("Total"),
    "each_line": Message("See all {count} lines", count="{count}"),
    "one_line": Message("See the line"),
    "column_when": Message("When"),
    "column_energy": Message("Energy"),
    "column_price": Message("ct/kWh"),
    "column_amount": Message("Amount"),
    "taken_back": Message("taken back"),
    "corrected": Message("new", context="checker"),
    "kind_1": Message("from members"),
    "kind_2": Message("to members"),
    "kind_3": Message("network fee"),
    "kind_4": Message("from the grid"),
    "kind_5": Message("to the grid"),
    "kind_6": Message("undeliverable"),
    "kind_7": Message("lost deposit"),
    "kind_8": Message("side payment", context="checker"),
    "kind_9": Message("compensation"),
    "kind_10": Message("handling fee"),
    "kind_11": Message("damages"),
    "kind_12": Message("fine", context="checker"),
    "kind_13": Message("share of fines"),
    "kind_14": Message("certificates"),
    "absent": Message(
        "There is no bill of {member} for {period}.", member="{member}", period="{period}"
    ),
    "get": Message("You get", context="checker"),
    "pay": Message("To pay"),
    "bill_purchases": Message("From members"),
    "bill_sales": Message("To members"),
    "bill_fees": Message("Network fees"),
    "bill_lost_deposits": Message("Lost deposits"),
    "bill_grid_import": Message("From the grid"),
    "bill_grid_export": Message("To the grid"),
    "experts": Message("For experts"),
    "member": Message("Member"),
    "in_record": Message(
        "{name} is {member} in the records, the same on each document",
        name="{name}",
        member="{member}",
    ),
    "entry": Message("Entry of the ledger"),
    "record": Message("Block hash"),
    "block": Message("block {height}", height="{height}"),
    "checked": Message("Checked"),
    "checked_lines": Message("SHA-256 from the record down to each line: {count}", count="{count}"),
    "same_check": Message("The same with gridpact"),
    "file_name": Message("FILE"),
    "no-crypto.title": Message("Your browser cannot check at this address"),
    "no-crypto.text": Message("Save this page as a file, and open that file."),
    "no-file.title": Message("Which file?"),
    "no-file.text": Message("Choose the PDF that you want to check, above."),
    "no-code.title": Message("The check code is missing"),
    "no-code.text": Message("Type it above. It is on each invoice and credit note of this period."),
    "no-hash.title": Message("This needs the long code"),
    "no-hash.text": Message(
        "For a saved proof it has 64 characters, only digits and a to f. You entered {letters}.",
        letters="{letters}",
    ),
    "no-pdf.title": Message("This is no proof"),
    "no-pdf.text": Message(
        "Choose the PDF from the e-mail, or ask the office for it. A photo or a scan cannot be "
        "checked."
    ),
    "no-proof.title": Message("There is no proof in this PDF"),
    "no-proof.text": Message(
        "Printing or scanning a PDF loses its proof. If this is the "
        "invoice as you received it, do not pay it yet, and ask the office for the original."
    ),
    "no-document.title": Message("This document is not here"),
    "no-document.text": Message("Choose the file yourself, above."),
    "resaved.title": Message("This PDF was saved anew"),
    "resaved.text": Message(
        "Take the file as you received it, such as from the e-mail. "
        "If this is that file, do not pay it yet, and ask the office for the original."
    ),
    "other-kind.title": Message("This proves something else"),
    "other-kind.text": Message(
        "This page checks invoices, credit notes and bills. The program gridpact checks "
        "everything else."
    ),
    "supply-contract.title": Message("This is a contract, not an invoice"),
    "supply-contract.text": Message(
        "This page cannot check its signatures. Compare its check code with the other party's "
        "copy, or use the command at the end of the contract."
    ),
    "newer.title": Message("This page is too old for the file"),
    "newer.text": Message("Ask the office for the new page."),
    "code-form.title": Message("This is no whole check code"),
    "code-form.text": Message(
        "It has 32 characters, only digits and a to f. You entered {letters}. An o is always a "
        "zero, an l a one.",
        letters="{letters}",
    ),
    "mistyped.title": Message("The check code is not quite right"),
    "mistyped.text": Message(
        "Read these groups of four again: no. {groups}. If you typed them as printed, the "
        "document belongs to other records: ask before you pay.",
        groups="{groups}",
    ),
    "other-code.title": Message("The check code belongs to other records"),
    "other-code.text": Message(
        "Is the code from a document for the same period? Then this document was written from "
        "other records than your neighbour's."
    ),
    "damaged.title": Message("This file is damaged"),
    "damaged.text": Message(
        "Take it from the e-mail again. If that does not help, somebody has changed it."
    ),
    "unreadable.title": Message("The proof in the file cannot be read"),
    "unreadable.text": Message(
        "The file is damaged, or somebody has changed it. Take it from the e-mail again."
    ),
    "forged.title": Message("The proof in the file is wrong"),
    "forged.text": Message(
        "It does not fit the records that it is said to be from. Somebody has changed it."
    ),
    "other-energy.title": Message("The energy on this document is wrong"),
    "other-energy.text": Message(
        "It costs {here} on the document, and {there} in the records.",
        here="{here}",
        there="{there}",
    ),
    "other-quantity.title": Message("A quantity on this document is wrong"),
    "other-quantity.text": Message("The records have another number of kWh or kg."),
    "other-charges.title": Message("The grid or market charges on this document are wrong"),
    "other-charges.text": Message(
        "Certificates, fees and penalties are {here} on the document, and {there} in the records.",
        here="{here}",
        there="{there}",
    ),
    "other-readings.title": Message("This document claims more than its proof shows"),
    "other-readings.text": Message(
        "The records in this file do not bear out what it says about who confirmed the readings."
    ),
    "other-total.title": Message("The total of this document is wrong"),
    "other-total.text": Message("Its lines add up to another amount."),
    "other-period.title": Message("The proof is of another period"),
    "other-period.text": Message("It does not belong to this document."),
    "partner_intro": Message(
        "This page belongs to a partner of the community: {party} ({host}). It keeps its own "
        "copy of the records, which the office cannot change.",
        party="{party}",
        host="{host}",
    ),
    "partner_file": Message("Your file"),
    "partner_address": Message(
        "Trust this page only if you got its address from the partner itself, such as from its "
        "website. An address from the office or from an invoice proves nothing."
    ),
    "pay_now": Message("Pay this amount"),
    "you_receive": Message("You receive this amount"),
    "total_charged": Message("Total charged to you"),
    "total_credited": Message("Total credited to you"),
    "period": Message("Billing period {period}", period="{period}"),
    "due_below": Message("The amount due can differ from it. See below."),
    "account": Message("Account to pay to"),
    "see_below": Message("See below"),
    "account_community": Message("Account of the community"),
    "account_qr": Message("The same account on a QR-bill"),
    "account_seller": Message("Account of the seller"),
    "reference": Message("Payment reference"),
    "unless_debited": Message(
        "Do not transfer it if you pay by direct debit or have already paid."
    ),
    "compare_bought": Message(
        "You received {energy} from members, according to the office. Compare this with your grid "
        "operator's portal.",
        energy="{energy}",
    ),
    "compare_seller": Message(
        "You received {energy} from this seller, according to the office. Compare the sum from all "
        "your sellers with your grid operator's portal.",
        energy="{energy}",
    ),
    "compare_sold": Message(
        "You supplied {energy} to members, according to the office. Compare this with your grid "
        "operator's portal.",
        energy="{energy}",
    ),
    "compare_print": Message(
        "The printed page is not checked. If it shows another name, quantity, amount or account "
        "than this page, do not rely on it. Show it to the partner."
    ),
    "due_unconfirmed": Message("The amount due, according to the office"),
    "due_owed": Message("The office states that you owe {amount}.", amount="{amount}"),
    "due_received": Message("The office states that you receive {amount}.", amount="{amount}"),
    "due_none": Message("The office states that nothing is due."),
    "due_carried": Message(
        "The office states that {amount} is carried forward to your next document.",
        amount="{amount}",
    ),
    "due_reason": Message(
        "The partner does not know your payments. Compare any difference from the total with "
        "your earlier documents and your bank statements."
    ),
    "account_unconfirmed": Message("The account, according to the office"),
    "account_none": Message("The document's data name no account."),
    "account_advice": Message(
        "Before you transfer money, compare the account with the one in your contract."
    ),
    "number_unconfirmed": Message("The number, according to the office"),
    "number_advice": Message(
        "If you get this total for this period under a second number, do not pay twice."
    ),
    "recipient_name": Message(
        "The records have had the name {name} for this member since {day}.",
        name="{name}",
        day="{day}",
    ),
    "recipient_iban": Message(
        "The records have had the name {name} and the account {iban} for this member since {day}.",
        name="{name}",
        iban="{iban}",
        day="{day}",
    ),
    "contradiction.title": Message("This document has been changed"),
    "contradiction.text": Message(
        "The data in the file disagree on a quantity, an amount, a date, a name or an account."
    ),
    "never-issued.title": Message("This document was not issued with this total"),
    "never-issued.text": Message(
        "The partner's records have another total for this period. Ask the office for the "
        "document that it issued."
    ),
    "cancelled.title": Message("This document has been cancelled"),
    "cancelled.text": Message(
        "Do not pay it, and expect no payout from it. Ask the office for the "
        "cancellation and for any replacement."
    ),
    "other-account.title": Message("This document names an unknown account"),
    "other-account.text": Message(
        "The partner knows another account of the community. Do not pay, and show the document "
        "to this partner: {party}.",
        party="{party}",
    ),
    "other-content.title": Message("This is not the document that was issued"),
    "other-content.text": Message(
        "This period was billed with a different document, which has the same total. You may "
        "already have that one; otherwise ask the office for it. Do not pay this one."
    ),
    "no-attachment.title": Message("A part of this document's proof is missing"),
    "no-attachment.text": Message(
        "Without it, the number and the amount due cannot be confirmed. Ask the office for the "
        "original before you pay."
    ),
    "unknown-total.title": Message("The total cannot be confirmed here"),
    "unknown-total.text": Message(
        "This partner's records do not show the document's total, for example because its period "
        "is archived. If you have only just received it, ask the partner before you pay."
    ),
    "erased.title": Message("This can no longer be confirmed"),
    "erased.text": Message(
        "The member's data have been erased from the records, so no partner can check this "
        "document. If it asks for money, ask the partner before you pay."
    ),
    "other-recipient.title": Message("The recipient of this document is wrong"),
    "other-recipient.text": Message(
        "The records have another name or IBAN for the member whose energy it bills."
    ),
    "not-yet.title": Message("This cannot be confirmed here yet"),
    "not-yet.text": Message(
        "This partner's records do not have the document. They may be out of date, for example if "
        "its computer was stopped. Do not pay it yet. Try again tomorrow, and then ask "
        "the partner."
    ),
    "too-old.title": Message("This cannot be confirmed here"),
    "too-old.text": Message(
        "The document claims to be from before this partner kept the records, so it may be true "
        "or forged. If you have only just received it, show it to the partner before you pay."
    ),
    "no-answer.title": Message("The server did not answer"),
    "no-answer.text": Message("Load this page again later."),
    "other-ledger.title": Message("This document is not from this community's records"),
    "other-ledger.text": Message("It is forged, or it belongs to another energy community."),
    "other-block.title": Message("This document contradicts the partner's records"),
    "other-block.text": Message(
        "It was written from a copy of the records that has run on without the partners."
    ),
    "ended-ledger.title": Message("This document contradicts the partner's records"),
    "ended-ledger.text": Message(
        "It was written from old records, which the community had already replaced."
    ),
    "early-block.title": Message("This document contradicts the partner's records"),
    "early-block.text": Message(
        "It was written from the records of a time when the period was not completely billed."
    ),
    "not-issued.title": Message("The office did not issue this file"),
    "not-issued.text": Message(
        "It was changed or saved anew, or it comes from another community. Do not pay it. Sign in "
        "and download your invoice, or ask the office for it."
    ),
    "no-recipient.title": Message("The proof of the recipient is missing"),
    "no-recipient.text": Message("This may be another member's energy. Ask before you pay."),
    "changed-recipient.title": Message("The name or the account differs from the original's"),
    "changed-recipient.text": Message("Ask the office if you do not know why."),
    "corrected.title": Message("The records have another amount or quantity"),
    "corrected.text": Message(
        "That happens if a replacement includes a later correction. Ask the office if you do not "
        "know of one."
    ),
    "noscript": Message("This page needs JavaScript. It runs on your device alone."),
}

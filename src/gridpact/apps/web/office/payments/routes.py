"""Routes of the payment pages."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.payments import (
    balances,
    entries,
    files,
    matching,
    opening,
    other_entries,
    reminders,
    statements,
    unexecuted,
)


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part(
        [
            balances.show_payments,
            balances.show_item,
            balances.record_cash,
            balances.write_off_item,
            balances.confirm_refund,
            entries.show_entries,
            entries.show_entry,
            entries.undo_entry,
            entries.save_category,
            entries.save_return_reason,
            files.show_files,
            files.create_files,
            files.download_file,
            files.confirm_withdrawal,
            files.withdraw_file,
            matching.show_unmatched,
            matching.assign_entry,
            opening.show_opening_form,
            opening.save_opening_balances,
            other_entries.show_cash_form,
            other_entries.add_entry,
            reminders.show_reminders,
            reminders.create_reminders,
            reminders.send_earlier,
            reminders.show_draft,
            reminders.download_letter,
            reminders.download_unsent,
            statements.show_upload,
            statements.upload_statements,
            statements.preview_statements,
            statements.book_statements,
            statements.undo_statements,
            unexecuted.confirm_not_executed,
            unexecuted.mark_not_executed,
        ]
    )

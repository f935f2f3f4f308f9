"""Routes of the billing pages."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.billing import (
    cancellation,
    close,
    design,
    documents,
    mail,
    overview,
    questions,
    run,
    trial,
    unrecorded,
)
from gridpact.apps.web.office.billing.run_watcher import watch_runs
from gridpact.apps.web.office.corrections import pages as corrections


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`, and the monthly run's watcher."""
    return Part(
        [
            overview.list_periods,
            questions.leave_question,
            run.show_current_run,
            run.show_run,
            run.approve_run,
            run.continue_run,
            run.fetch_file,
            run.upload_statement,
            close.preview_period,
            close.download_draft,
            close.close_period,
            trial.show_comparison,
            trial.receive_comparison_table,
            documents.show_period,
            documents.download_archive,
            documents.download_print_file,
            mail.send_documents,
            mail.mark_delivered,
            cancellation.confirm_cancellation,
            cancellation.cancel_document,
            corrections.show_corrections,
            corrections.set_first_day,
            corrections.answer_differences,
            corrections.preview_correction,
            corrections.correct_period,
            corrections.add_row,
            corrections.withdraw_row,
            unrecorded.show_entries,
            unrecorded.recover_documents,
            unrecorded.confirm_decision,
            unrecorded.reverse_entries,
            design.show_design,
            design.change_design,
            design.download_sample,
            design.draw_sample,
        ],
        watch_runs,
    )

"""Tables of amounts find their members although a program has added comments and decimals."""

from datetime import date

from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.billing.trial_table import read_trial_table
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.views.billing.trial import _find_member


def test_opening_balances_and_trial_tables(community, tmp_path):
    people = read_people(community.folder)
    first, second = (person.member.party.id for person in people[:2])
    text = f"# Saved on Monday, by hand\n# a;b;c\n{first}.0;12,50\n{second}.0;-3,00\n"
    expected = [(people[0].id, 1250), (people[1].id, -300)]
    day = date(2025, 1, 1)
    plan = SetOpeningBalances(text, day).plan(Office.open(community.folder), day)
    assert [(item.member, item.cents) for item in plan.preview] == expected
    (tmp_path / "trial.csv").write_text(text)
    rows = read_trial_table(tmp_path / "trial.csv", "EUR").rows
    assert [(_find_member(people, row).id, row.cents) for row in rows] == expected

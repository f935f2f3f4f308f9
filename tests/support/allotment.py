"""The allotment of a single snapshot."""

from gridpact.energy.carbon.allocation import allot_snapshots


def allot(total_ug, t_per_h, energies_wh, hours, *, slack_ug):
    return allot_snapshots([total_ug], [t_per_h], [energies_wh], [hours], [slack_ug])[0]

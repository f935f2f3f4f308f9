// How a check ends that did not hold.

/** Why a file proves nothing. */
export class Refusal extends Error {
  /**
   * @param {string} reason key of the words that members read
   * @param {string} detail what `gridpact verify` says, for experts
   * @param {object} values what the words leave room for
   */
  constructor(reason, detail, values = {}) {
    super(detail);
    Object.assign(this, { reason, values });
  }
}

export function must(holds, reason, detail, values) {
  if (!holds) throw new Refusal(reason, detail, values);
}

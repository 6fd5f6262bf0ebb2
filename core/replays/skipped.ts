/** Counts the dead letters that a bulk replay skips, and collects the distinct reasons. */
export class Skipped {
  count = 0
  readonly reasons = new Set<string>()

  add(reason: string, letters = 1): void {
    this.count += letters
    this.reasons.add(reason)
  }

  gone(): void {
    this.add("a dead letter was already replayed or discarded")
  }
}

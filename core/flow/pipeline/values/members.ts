interface Followed {
  /** The primary of its newest sample. */
  primary: number
  isHit: boolean
}

/** Chooses the members whose values are kept: the first ones, and as many others that have passed the predicate. */
export class FollowedMembers {
  readonly #limit: number
  readonly #first = new Map<string, Followed>()
  readonly #hit = new Map<string, Followed>()
  /** The primaries of the monitor's last two samples. */
  #before = -1
  #current = -1

  constructor(limit: number) {
    this.#limit = limit
  }

  /** What a member's sample does to its history. After `resumes`, the samples before it are missing. */
  see(key: string, primary: number, isHit: boolean): "continues" | "resumes" | "ignored" {
    if (primary > this.#current) [this.#before, this.#current] = [this.#current, primary]
    const known = this.#first.get(key) ?? this.#hit.get(key)
    if (known === undefined) {
      const isFirst = this.#makeRoom(this.#first, false)
      if (!isFirst && !(isHit && this.#makeRoom(this.#hit, true))) return "ignored"
      ;(isFirst ? this.#first : this.#hit).set(key, { primary, isHit })
      return isFirst && this.#before === -1 ? "continues" : "resumes"
    }
    if (primary < known.primary) return "continues"
    const wasAway = known.primary < this.#before
    Object.assign(known, { primary, isHit })
    return wasAway ? "resumes" : "continues"
  }

  #makeRoom(members: Map<string, Followed>, needsHit: boolean): boolean {
    if (members.size < this.#limit) return true
    for (const [key, { primary, isHit }] of members)
      if (primary < this.#before || (needsHit && !isHit)) return members.delete(key)
    return false
  }
}

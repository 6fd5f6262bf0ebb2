import { encodePosition, type Positions } from "./position.ts"

const CAPACITY = 256

interface Entry {
  readonly networks: ReadonlyArray<string>
  readonly numbers: ReadonlyArray<number>
  readonly token: string
}

const holds = ({ networks, numbers }: Entry, positions: Positions): boolean => {
  let i = 0
  for (const [network, number] of positions) if (networks[i] !== network || numbers[i++] !== number) return false
  return i === networks.length
}

/** Lets subscribers of all networks share tokens, because comparing positions costs far less than encoding them. */
export class RecentTokens {
  readonly #entries: Array<Entry | undefined> = Array.from({ length: CAPACITY })
  readonly #database: number

  constructor(database: number) {
    this.#database = database
  }

  /** Returns the token for `positions`, of which `moved` is the one that changed last. */
  encode(positions: Positions, moved: number): string {
    const known = this.#entries[moved % CAPACITY]
    if (known !== undefined && holds(known, positions)) return known.token
    const token = encodePosition({ database: this.#database }, positions)
    this.#entries[moved % CAPACITY] = { networks: [...positions.keys()], numbers: [...positions.values()], token }
    return token
  }
}

/* The networks and monitors that the program declares. Each start applies them. */
import type { Random } from "../../../server/devnet/simulated/random.ts"
import type { Chain } from "./chains/chain.ts"

export interface Network {
  id: string
  readonly start: number
}

export interface Monitor {
  id: string
  readonly network: Network
  readonly selector: object
  /** Whether other monitors report all its payments too. */
  readonly isSpare: boolean
}

export class Layout {
  /** The first has the monitors that report every payment. All read the same nodes. */
  readonly networks: [Network, ...Array<Network>] = [{ id: "net", start: 1 }]
  monitors: Array<Monitor>
  /** The monitors that exist only within one step. */
  passing: ReadonlyArray<Omit<Monitor, "isSpare">> = []
  /** The ids of the monitors that were renamed or dropped. An action stays subscribed, for their waiting matches. */
  readonly formerMonitors: Array<string> = []
  /** How often the operator has deleted the former monitors through the API. */
  deletions = 0
  /** From when the selectors include `payment`. */
  readonly plan: "never" | "later" | "always"
  includesPayment: boolean
  /** The program's option `prune`. */
  readonly prunes: boolean
  /** Whether networks may be renamed or dropped. Their confirmations then stay, because a leftover would keep its own. */
  readonly retiresNetworks: boolean

  constructor({ selectors }: Chain, random: Random, countsPayments: boolean, mustPrune: boolean) {
    const [network] = this.networks
    this.monitors = Object.entries(selectors).map(([id, selector]) => ({ id, network, selector, isSpare: false }))
    this.plan = countsPayments ? (random.chance(0.2) ? "later" : "always") : "never"
    this.includesPayment = this.plan === "always"
    this.prunes = random.chance(0.5) || mustPrune
    this.retiresNetworks = this.plan === "always" && random.chance(0.5)
  }

  /** Describes it for the trace, as in "token on net, token-1 on net-2". */
  toString(): string {
    const monitors = this.monitors.map(({ id, network }) => `${id} on ${network.id}`).join(", ")
    return `${monitors}${this.includesPayment ? ", with payments" : ""}${this.prunes ? ", pruning" : ""}`
  }
}

/* What the team of the exchange intends. The oracle and the operator know this, and nothing of what the runtime has stored. */
import { type Lineup, USUAL_LINEUP } from "./actions.ts"

/** How long deliveries wait for a process, if the team declares that its workers sleep. */
const LONG_TIMEOUT_MS = 3_600_000

export class Team {
  /** What the next process starts with. */
  lineup: Lineup = USUAL_LINEUP
  /** Whether its programs state their services, former names and dropped actions. */
  readonly declares: boolean
  hasDeployed = false
  /** Whether a deploy has left out a declaration that it needed. Until then, no fault may ask who gets an event. */
  hasLeftOut = false
  /** The payouts that were requested while the team wanted `acknowledge`, and that it must get. */
  readonly toAcknowledge = new Set<string>()
  /** The amounts of the deposits that were made while the team wanted `notify`, and that it must get. */
  readonly toNotify = new Set<number>()
  /** The other name that an action has had, by the name that it keeps. */
  readonly formerNames: Record<string, string> = {}
  /** The actions whose monitor was renamed while the old one went on, so that each payment has two matches. */
  readonly matchedTwice = new Set<string>()
  /** The actions and event types that were dropped on purpose. */
  readonly dropped = new Set<string>()
  /** The chain's head when a release or a restore brought back monitors that were removed. Until then, nothing may be missed. */
  monitorsReturnedAt: number | null = null
  /** Whether a fault has made the team declare `formerNames` after all. */
  declaresLate = false
  /** The release that the operator has asked for, and that is not yet started. */
  wantedRelease: "with former names" | "with former monitors" | null = null

  constructor(declares: boolean) {
    this.declares = declares
  }

  isRenamed(action: string): boolean {
    return Object.entries(this.formerNames).flat().includes(action)
  }

  /** The lineup's declarations, as far as the team writes them into its program. */
  get declarations() {
    const { formerly, service, retired, hasSleepingWorkers } = this.lineup
    if (!this.declares) {
      // Without this, the start of the renamed ledger is refused.
      const ofLedger = Object.fromEntries(Object.entries(formerly).filter(([, former]) => former === "credit"))
      return { formerly: this.declaresLate ? { ...ofLedger, ...this.formerNames } : ofLedger }
    }
    return {
      formerly,
      service,
      retired,
      ...(hasSleepingWorkers && { settings: { unknownActionTimeoutMs: LONG_TIMEOUT_MS } }),
    }
  }
}

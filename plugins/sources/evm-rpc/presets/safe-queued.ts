import type { Preset } from "../../../../core/plugin/index.ts"
import { itemsOf } from "../../../shared/trusted.ts"
import type { Facts, Inspected } from "../inspection/inspect.ts"
import { monitorsOfController } from "./control/controllers.ts"
import { idPart, is, labelOf } from "./preset.ts"
import { waitingCalls } from "./waiting.ts"

const NAME = "safe-queued"

const controllingSafes = ({ facts }: Inspected) => facts.controllers.filter((one) => is(one, "safe"))

/** Follows the queue of a Safe, and those of the Safes that control an address. One choice of a watch applies to them all. */
export const safeQueued: Preset<Facts> = {
  name: NAME,
  description: "A transaction is waiting for signatures in a Safe, or in a Safe that controls the address.",
  parameters: [
    {
      name: "trusted",
      description: "contracts that the Safe may delegatecall without a critical alert, separated by commas",
      type: "address",
      many: true,
      inSelector: ["each", "trusted"],
    },
  ],
  essential: true,
  misfit: (subject) => {
    if (!is(subject, "safe") && controllingSafes(subject).length === 0)
      return `${subject.address} was not recognised as a Safe, and no Safe controls it`
    return subject.facts.readsSafeQueues ? null : "its network has no safe_service"
  },
  generate: (subject, _values, inspected) => {
    const trusted = [...new Set(itemsOf(inspected, "trusted").map(({ address }) => address))]
    const monitorsOf = (safe: Inspected) => [
      { id: `${idPart(safe)}-${NAME}`, ...waitingCalls(safe, "safe", `Proposal to ${labelOf(safe)}`, trusted) },
    ]
    const others = controllingSafes(subject).flatMap((safe) => monitorsOfController(subject, safe, monitorsOf))
    const all = [...(is(subject, "safe") || others.length === 0 ? monitorsOf(subject) : []), ...others]
    // A Safe can be among its own controllers.
    return all.filter(({ id }, i) => all.findIndex((one) => one.id === id) === i)
  },
}

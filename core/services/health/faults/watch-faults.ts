import { counted } from "../../../base/format.ts"
import { firstFew } from "../../../base/text.ts"
import type { WatchView } from "../../../definitions/views.ts"
import { type Fault, reportedFault, textOfCause } from "./fault.ts"

const NAMED = 3

/** The faults of a watch's addresses: one for each network and cause, however many addresses have it. */
export const watchFaults = ({ id: resource, addresses }: WatchView): ReadonlyArray<Fault> => {
  const all = addresses.flatMap(({ network, address, name, problems }) =>
    problems.map((problem) => ({ ...problem, network, who: name ? `${name} (${address})` : address })),
  )
  return Array.from(Map.groupBy(all, ({ network, code }) => `${network} ${code}`).values(), (alike) => {
    const { network, code, text, who } = alike[0]!
    const others = alike.slice(1).map((one) => one.who)
    const subject =
      others.length === 0
        ? `${who} on ${network} is`
        : `${counted(alike.length, "address", "addresses")} on ${network} are`
    const detail = others.length === 0 ? text : `for ${who}, ${text}; the others are ${firstFew(others, NAMED)}`
    const since = alike.reduce((first, one) => Math.min(first, one.since), Infinity)
    return reportedFault(code, {
      kind: "watch",
      resource,
      network,
      since,
      text: `${subject} ${textOfCause(code)}: ${detail}`,
    })
  })
}

import type { Contract } from "../../inspection/contract.ts"
import { hasFunction } from "../../inspection/proxies.ts"
import { PAUSE_EVENTS } from "../../standards/pausable.ts"
import { SILENTLY } from "../../sampling/gap-changes.ts"
import { alarmsOf, declares, FORMS_COMMENT, mayEmit, nameOf, signatureOf } from "../events.ts"
import { DEFAULT_SENTENCE, type Draft, is, labelOf, preset, unless } from "../preset.ts"
import { ALSO_READ, changed, critical, getter, ifPresent, ONLY_READ, SAMPLED } from "./watch.ts"

const USUAL = Object.keys(PAUSE_EVENTS.usual)
const SWITCHES = Object.keys(PAUSE_EVENTS.switches)
const RARER = Object.keys(PAUSE_EVENTS.rarer)

const KNOWN = new Set([...USUAL, ...RARER, ...SWITCHES].map(signatureOf))

/**
 * Whether a contract has EigenLayer's pause switches. Its functions decide, because other contracts have the same
 * events with a time.
 */
const hasSwitches = ({ facts }: Contract): boolean =>
  facts.codes.some((code) => hasFunction(code, "unpause(uint256)") || hasFunction(code, "paused(uint8)"))

const PAUSES = "['Paused', 'Pause']"

const agrees = (announcement: string, value: string): string =>
  `(${announcement}.complete || has(${announcement}.name) && (${announcement}.name in ${PAUSES}) == (${value} != 0))`

const GATE = "One alert for a pause, which its end resolves."

const WHICH = `{% if event.reads.paused is none %}It no longer answers{% elif event.reads.paused == 0 %}The pause has ended{% else %}It is paused{% endif %}: ${DEFAULT_SENTENCE}`

const byEvents = (subject: Contract, event: ReadonlyArray<string>): Draft => {
  const selector = { kind: "event", address: subject.address, event, include: ["transaction"] }
  // Unknown arguments may say what is paused, or whether, so such events are only reported.
  if (!event.every((one) => KNOWN.has(signatureOf(one))) || !event.some((one) => nameOf(one).startsWith("Pause")))
    return { ...critical(`Pause of ${labelOf(subject)} changed`), selector }
  return {
    ...critical(`${labelOf(subject)} paused`),
    selector,
    predicate: `name in ${PAUSES}${hasSwitches(subject) && mayEmit(subject, SWITCHES) ? " || has(args.switches) && args.switches != 0" : ""}`,
    gate: { type: "edge", repeatWhen: "true" },
    comments: { selector: FORMS_COMMENT, gate: GATE },
  }
}

export const paused = preset({
  name: "paused",
  essential: true,
  description: "A contract is paused, or its pause ends.",
  // With "plan", an inspection updates the monitor after an upgrade, and its matches cause no inspection.
  reveals: "plan",
  misfit: (subject) => unless(is(subject, "pausable") || declares(subject, USUAL), subject, "pausable"),
  generate: (subject) => {
    const event = alarmsOf(subject, [
      ...USUAL,
      ...ifPresent(subject, [
        ...RARER,
        ...(hasSwitches(subject) ? SWITCHES : SWITCHES.map((form) => form.replace("switches", "value"))),
      ]),
    ])
    if (!is(subject, "pausable")) return [byEvents(subject, event)]
    // As a number, it fits one switch and 256.
    const read = getter(subject.address, "paused", "uint256")
    const isChanged = changed("paused", { read })
    if (!mayEmit(subject, event))
      return [
        {
          ...critical(`${labelOf(subject)} paused`),
          selector: { ...SAMPLED, reads: { paused: read } },
          predicate: "has(reads.paused) ? reads.paused != 0 : has(previous.reads.paused)",
          gate: { type: "edge", resolves: "has(reads.paused) && reads.paused == 0", repeatWhen: isChanged },
          message: WHICH,
          comments: { selector: ONLY_READ, gate: GATE },
        },
      ]
    const ofEvents = byEvents(subject, event)
    // Only a pause that was announced has an alert for its end to resolve.
    const hasAlert = `has(previous.reads.paused) && ${agrees("announced.paused.previous", "previous.reads.paused")}`
    const isReported = [
      "has(reads.paused)",
      agrees("announced.paused", "reads.paused"),
      ...(ofEvents.gate === undefined ? [] : [`(reads.paused != 0 || ${hasAlert})`]),
    ].join("\n&& ")
    return [
      ofEvents,
      {
        variant: SILENTLY,
        ...critical(`Pause of ${labelOf(subject)} changed`),
        selector: { ...SAMPLED, reads: { paused: { ...read, announced_by: event } } },
        predicate: `${isChanged}\n&& !(${isReported})`,
        predicateAlone: isChanged,
        message: WHICH,
        comments: { selector: ALSO_READ },
      },
    ]
  },
})

import { Struct } from "effect"
import type { Contract } from "../../inspection/contract.ts"
import { ROLE_CHANGED } from "../../standards/access-control.ts"
import { HOLDER_PROPOSED, HOLDERS, MULTISIG, NAMED_ROLES } from "../../standards/holders.ts"
import { changesOf } from "../../standards/index.ts"
import { OWNER_CHANGED, OWNER_PROPOSED } from "../../standards/ownable.ts"
import { type ControlPreset, type Events, orUnindexed } from "../../standards/standard.ts"
import { declares, mayEmit } from "../events.ts"
import { is, labelOf, preset, unless } from "../preset.ts"
import { declaredFor, getter, type Guarded, ifPresent, watch } from "./watch.ts"

const NEW_OWNER = Object.keys(OWNER_CHANGED)
const NEW_ROLE = Object.keys(ROLE_CHANGED)

const rare = (subject: Contract, events: Events) => ifPresent(subject, Object.keys(events).flatMap(orUnindexed))

const hasChanges = (subject: Contract, name: ControlPreset): boolean =>
  changesOf(subject.facts, name).some(
    ({ events, isOptional }) => !isOptional || subject.facts.unexplained || mayEmit(subject, Object.keys(events)),
  )

const holdersOf = (subject: Contract): Record<string, Guarded> => {
  const { address, facts } = subject
  const values: Record<string, Guarded> = {}
  for (const [name, { events }] of Object.entries(HOLDERS)) {
    if (facts.answers[name] === undefined) continue
    const forms = [...(name === "owner" ? NEW_OWNER : []), ...rare(subject, events)]
    values[name] = { read: getter(address, name, "address"), forms }
  }
  // Multisigs from before the Safe.
  if (facts.signers.length === 0 || is(subject, "safe")) return values
  values["owners"] = {
    read: getter(address, "getOwners", "address[]"),
    forms: rare(subject, MULTISIG.owners),
  }
  if (facts.answers.required !== undefined)
    values["threshold"] = {
      read: getter(address, "required", "uint256"),
      forms: rare(subject, MULTISIG.threshold),
    }
  return values
}

export const ownerChanged = preset({
  name: "owner-changed",
  description: "A contract gets another owner or admin, or its ownership is offered or given up.",
  essential: true,
  reveals: "control",
  misfit: (subject) =>
    unless(
      Object.keys(holdersOf(subject)).length > 0 ||
        declares(subject, NEW_OWNER) ||
        hasChanges(subject, "owner-changed"),
      subject,
      "having an owner",
    ),
  generate: (subject) => {
    const { forms, values } = declaredFor("owner-changed", subject)
    return watch(subject, {
      title: `Owner of ${labelOf(subject)} changed`,
      forms: [...NEW_OWNER, ...Object.keys(OWNER_PROPOSED), ...rare(subject, HOLDER_PROPOSED), ...forms],
      values: { ...holdersOf(subject), ...values },
    })
  },
})

/**
 * Returns a contract's events for adding and removing minters and pausers, as in OpenZeppelin 2. A factory's code holds
 * them too, so bytecode counts only for a token.
 */
const namedRolesOf = (subject: Contract): ReadonlyArray<string> => {
  const has = is(subject, "erc20", "erc721") ? mayEmit : declares
  return NAMED_ROLES.flatMap(({ added, removed }) =>
    has(subject, Object.keys(added)) ? Object.keys({ ...added, ...removed }) : [],
  )
}

const safeLikeValuesOf = (subject: Contract): Record<string, Guarded> =>
  Struct.pick(declaredFor("safe-changed", subject, ["safe"]).values, subject.facts.safeLikeValues)

export const roleChanged = preset({
  name: "role-changed",
  description:
    "A role is granted or revoked, or comes under another admin role, or a contract other than a Safe gets other modules.",
  essential: true,
  reveals: "control",
  misfit: (subject) =>
    unless(
      hasChanges(subject, "role-changed") ||
        declares(subject, NEW_ROLE) ||
        namedRolesOf(subject).length > 0 ||
        subject.facts.safeLikeValues.length > 0,
      subject,
      "having roles",
    ),
  generate: (subject) => {
    const { forms, values } = declaredFor("role-changed", subject)
    const usual = !hasChanges(subject, "role-changed") || declares(subject, NEW_ROLE) ? NEW_ROLE : []
    return watch(subject, {
      title: `Role changed on ${labelOf(subject)}`,
      forms: [...forms, ...usual, ...namedRolesOf(subject)],
      values: { ...safeLikeValuesOf(subject), ...values },
    })
  },
})

export const delayChanged = preset({
  name: "delay-changed",
  description: "A timelock or a Zodiac Delay gets another delay.",
  essential: true,
  reveals: "control",
  misfit: (subject) => unless(hasChanges(subject, "delay-changed"), subject, "a timelock"),
  generate: (timelock) =>
    watch(timelock, {
      title: `Delay of ${labelOf(timelock)} changed`,
      // A user can ask for this preset where it does not fit.
      ...declaredFor("delay-changed", timelock, hasChanges(timelock, "delay-changed") ? undefined : ["timelock"]),
    }),
})

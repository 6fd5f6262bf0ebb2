/* Describes control as data. What is in doubt is marked as unknown, so that no contract looks safer than it is. */
import type { Party } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { PENDING_HOLDERS } from "../standards/holders.ts"
import { hasTrait, standardsOf } from "../standards/index.ts"
import { namesController } from "./access-controllers.ts"
import type { Contract } from "./contract.ts"
import { nounOf } from "./names.ts"
import type { Power } from "./powers.ts"
import { isSet } from "../reading/questions.ts"

const obeyedBy = ({ facts }: Contract): Party["obeys"] => {
  const isWallet = hasTrait(facts, "wallet")
  // Anybody can set up a Safe that is not set up.
  if (isWallet && facts.answers.getThreshold === 0n) return "anybody"
  if (!hasTrait(facts, "selfGoverned")) return null
  return isWallet ? "key" : "votes"
}

/** The most roles that one party shows besides those that are followed. */
export const MAX_OTHER_POWERS = 50

const PENDING = "pending "

/** Returns the powers over a contract whose holders are shown, but get no monitors. */
export const otherPowersOver = ({ facts }: Pick<Contract, "facts">): ReadonlyArray<Power> => {
  const powerless = new Set(standardsOf(facts).flatMap(({ control }) => control?.powerlessRoles ?? []))
  const pending = Object.entries(PENDING_HOLDERS).flatMap(([getter, role]) => {
    const holder = facts.answers[getter]
    return isSet(holder) ? { role: PENDING + role, holder } : []
  })
  return [...pending, ...facts.members.filter(({ id, isFollowed }) => !isFollowed && !powerless.has(id))]
}

/** Lists the holders that the party of a contract shows besides its controllers. */
export const otherHoldersOf = (contract: Contract): ReadonlyArray<string> =>
  otherPowersOver(contract)
    .slice(0, MAX_OTHER_POWERS)
    .map(({ holder }) => holder)

/** Describes a contract or an account, with at most `maxSigners` of its signers. */
export const partyOf = (contract: Contract, rule: string | null, maxSigners: number): Party => {
  const { facts } = contract
  const { answers, signers } = facts
  const controls = standardsOf(facts).flatMap(({ control }) => control ?? [])
  const delayOf = controls.find((control) => control.delayOf !== undefined)?.delayOf
  const isUpgradeable = facts.proxies.some(({ kind }) => kind !== "eip-1167")
  const others = otherPowersOver(contract)
  const powers = [...facts.powers, ...others.slice(0, MAX_OTHER_POWERS)].map(({ holder, role, isOverProxy }) => {
    const delay = isOverProxy || delayOf === undefined ? 0 : delayOf(role.replace(PENDING, ""), answers, isUpgradeable)
    return { holder: evmAddress.format(holder), role, delay: Number.isFinite(delay) ? delay : null }
  })
  const threshold = answers.getThreshold ?? answers.required
  return {
    address: contract.address,
    noun: nounOf(contract),
    rule,
    obeys: obeyedBy(contract),
    signers: signers.slice(0, maxSigners).map(evmAddress.format),
    threshold: signers.length > 0 && threshold !== undefined ? Math.min(Number(threshold), signers.length) : null,
    powers,
    mayObeyOthers:
      !hasTrait(facts, "knownWhole") ||
      facts.proxies[0]?.kind === "eip-7702" ||
      !namesController(contract) ||
      facts.hidesRoles ||
      facts.unexplained ||
      facts.hidesMembers ||
      others.length > MAX_OTHER_POWERS ||
      signers.length > maxSigners ||
      powers.some(({ delay }) => delay === null),
  }
}

/** Describes a signer or a holder that has no code of its own. */
export const partyOfKey = (address: string): Party => ({
  address: evmAddress.format(address),
  noun: "account",
  rule: null,
  obeys: "key",
  signers: [],
  threshold: null,
  powers: [],
  mayObeyOthers: false,
})

/** Describes a contract that holds a role, and whose own control is not followed. */
export const partyOfUnfollowed = (address: string): Party => ({
  ...partyOfKey(address),
  noun: "contract",
  obeys: null,
  mayObeyOthers: true,
})

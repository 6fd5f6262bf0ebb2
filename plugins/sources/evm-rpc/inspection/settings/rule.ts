/**
 * The rule that tells from an ABI which events and getters are about a contract's settings. It knows the words that
 * contracts commonly use, and no single protocol. What the names leave open is decided by who sends a transaction, and by
 * the contract's recent past (past.ts).
 *
 * With the defaults, on anvil, it reported so many model-labelled operations of admins and of users:
 * - Aave v3 and Uniswap v3 and v4, for which it was written: 17 of 17, and 0 of 49.
 *   `npm run test:suite slow test/core/alarms/protocols` repeats this.
 * - Across v3 (`@across-protocol/contracts-v2` 2.5.9), without tuning: 19 of 20, and 0 of 14.
 * - Balancer v2 (`@balancer-labs/v2-deployments` 3.2.0), without tuning: 11 of 11, and 3 of 21.
 * The operations of the last two are not in the repository.
 */
import type { AbiEvent, AbiFunction } from "viem"

/**
 * How much an event looks like the change of a setting:
 * - `clear`: its name has both a setting and a change, as `SupplyCapChanged` and `MarketListed` have.
 * - `likely`: it only sounds like a change, as `PriceUpdated` does.
 * - `doubtful`: it counts only if one of the contract's controllers causes it.
 * - `traffic`: it is what users and keepers do, as `Swap` and `ReserveDataUpdated` are.
 */
export type Likeness = "clear" | "likely" | "doubtful" | "traffic"

const wordSet = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/))

/** The words that only say that a value was replaced. */
const REPLACEMENTS = wordSet(`
  set setted new update updated updating change changed modified replaced reset transferred transfered assigned log`)

/** The words that say that something was changed, or is about to be. */
const CHANGES = REPLACEMENTS.difference(wordSet("transferred transfered log")).union(
  wordSet(`
    add added remove removed enable enabled disable disabled toggle toggled configure configured activate activated
    deactivate deactivated submit submitted revoke revoked grant granted allowed disallowed deprecated dropped retired
    migrated adjusted switched nominated proposed pending renounced rotated`),
)

/**
 * The words that tell of a change only beside a setting: `ReserveInitialized` is a change, and `TickInitialized` is
 * none.
 */
const WEAK_CHANGES = wordSet(`
  transferred transfered initialized initialised init register registered unregistered deregistered accept accepted
  approved authorized unauthorized deauthorized scheduled queued committed commit applied apply increased decreased raised
  lowered cancelled canceled active supported locked unlocked opened closed`)

/** The words that name a change of a setting by themselves. */
const SWITCHES = wordSet(`
  pause paused unpause unpaused freeze frozen unfreeze unfrozen halted stopped resumed shutdown killed unkilled listed
  delisted unlisted whitelisted unwhitelisted allowlisted blacklisted unblacklisted blocklisted denylisted upgraded
  unbacked file rely deny cage`)

/** The words for those who have power over a contract. */
const POWERS = wordSet(`
  owner ownership admin guardian governance governor gov authority curator allocator manager management controller minter
  pauser blacklister rescuer keeper signer validator sequencer poster proposer challenger relayer executor strategist
  council role permission acl whitelist allowlist blacklist blocklist denylist`)

/** The words for other things that administrators set. */
const SETTINGS = POWERS.union(
  wordSet(`
    fee cap limit ceiling floor max maximum min minimum threshold quorum delay timelock period duration cooldown window
    factor ltv lltv ratio premium bonus incentive penalty discount spread slippage tolerance speed curve kink model irm
    config configuration param parameter setting oracle feed source aggregator sentinel verifier treasury recipient
    receiver beneficiary collector strategy adapter module hook plugin implementation registry router resolver provider
    bridge gateway inbox outbox peer remote endpoint market reserve collateral category queue address`),
)

/** The words for what a contract counts or records as it is used. An event whose subject is one of them is traffic. */
const RECORDS = wordSet(`
  data index answer round transmission balance vote nonce debt share supply liquidity position checkpoint snapshot
  observation metadata interest accrued cache`)

/** The words that make any subject such a record, unless it is a setting: `UpdateLastTotalAssets`. */
const TALLIES = wordSet("total last")

/** The words for what users and keepers do. */
const ACTS = wordSet(`
  transfer approval deposit deposited withdraw withdrawn withdrawal swap swapped exchange trade order fill filled bid mint
  minted burn burned burnt borrow borrowed repay repaid supply supplied redeem redeemed claim claimed stake staked unstake
  unstaked liquidate liquidated liquidation absorb flash flashloan sync collect collected harvest harvested report reported
  accrue accrued distributed reward paid payment received sent send delivered relayed message call executed execution
  execute vote proposal delegate delegation create created initialize initialized donate liquidity reallocate skim entered
  exited request requested used failure failed observation nonce buy sell purchase bought sold`)

/** The names of an argument that says whose own affair an event is. */
const USERS =
  /^_?(?:user|onBehalf(?:Of)?|borrower|depositor|staker|trader|holder|delegator|authorizer|voter|player)_?$/i

/**
 * The names of an argument that says whose own affair an event is, if the event's name has no setting. Beside a
 * setting, such an account is what was set.
 */
const ACCOUNTS = /^_?(?:account|owner|member|wallet|tokenId|node)_?$/i

/** The names of an argument that says who has given an approval. */
const APPROVERS = /^_?(?:sender|caller|user|owner|account|holder)_?$/i

/** The words of a name in lower case and in the singular: `ACLManagersUpdated` has acl, manager and updated. */
const wordsOf = (name: string): ReadonlyArray<string> =>
  (name.match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+/g) ?? []).map((word) =>
    word.toLowerCase().replace(/(?<=..[^su])s$/, ""),
  )

export const likenessOf = ({ name, inputs }: AbiEvent | AbiFunction): Likeness => {
  const words = wordsOf(name)
  const has = (set: ReadonlySet<string>) => words.some((word) => set.has(word))
  const hasInput = (names: RegExp) => inputs.some((input) => names.test(input.name ?? ""))
  const subject = words.findLast((word) => ![CHANGES, WEAK_CHANGES, TALLIES].some((set) => set.has(word))) ?? ""
  const isChange = has(CHANGES)
  if (has(SWITCHES)) return hasInput(USERS) && has(ACTS) ? "doubtful" : "clear"
  if (hasInput(USERS) && !has(POWERS)) {
    const isAboutUser = words.includes("user") || words.includes("used")
    return isAboutUser || (has(ACTS) && !(isChange && has(SETTINGS))) ? "traffic" : "doubtful"
  }
  // An approval that names its giver is usually that user's own choice, even if it is for a relayer or a minter.
  if (isChange && subject === "approval" && hasInput(APPROVERS)) return "doubtful"
  const isLimit = words.some((word) => /^(?:max|maximum|min|minimum|target)$/.test(word))
  const isRecord = RECORDS.has(subject) || (!SETTINGS.has(subject) && has(TALLIES))
  // A record may be set by hand, as in `SetFeeData` and `FeeDataUpdated`.
  const maybeSet = words.includes("set") || (subject === "data" && words.includes("fee"))
  if (isRecord && !isLimit && !has(POWERS)) return maybeSet ? "doubtful" : "traffic"
  if (has(SETTINGS) && (isChange || (has(WEAK_CHANGES) && SETTINGS.has(subject)))) return "clear"
  // As in `ReserveBorrowing(asset, enabled)`.
  const isFlag = inputs.length <= 3 && inputs.at(-1)?.type === "bool"
  // The flag of `ModuleUninstallResult(module, result)` only says whether a call has succeeded.
  if (isFlag && subject === "result" && !isChange) return "traffic"
  if (has(SETTINGS) && isFlag) return "clear"
  if (has(ACTS))
    return !isChange ? "traffic" : words.some((word) => /^(?:en|dis)abled?$/.test(word)) ? "likely" : "doubtful"
  if (hasInput(ACCOUNTS) && !has(SETTINGS)) return "doubtful"
  const namesOnlyAddresses = inputs.length > 0 && inputs.every(({ type }) => type === "address")
  return isChange || isFlag || has(POWERS) || namesOnlyAddresses ? "likely" : "doubtful"
}

/** The words for what users set for themselves, as in `setApprovalForAll` and `setUserEMode`. */
const OWN_CHOICES = wordSet("approval allowance authorization operator delegate delegatee delegation user")

/** Whether a function is named like an act of administration, as `setRewardRate`, `addMarket` and `rescueTokens` are. */
export const isAdministrative = (item: AbiFunction): boolean => {
  const [verb = "", ...subject] = wordsOf(item.name)
  if (likenessOf(item) === "clear") return true
  return (
    /^(?:set|change|configure|upgrade|rescue|sweep|recover)$/.test(verb) &&
    !subject.some((word) => OWN_CHOICES.has(word))
  )
}

/** Whether an event is about its contract as a whole, as `RampA` is, and not about one user, order or position. */
export const isImpersonal = ({ name, inputs }: AbiEvent): boolean =>
  !inputs.some((input) => [USERS, ACCOUNTS, /^_?id$|Id$|_id$/].some((names) => names.test(input.name ?? ""))) &&
  (wordsOf(name).some((word) => REPLACEMENTS.has(word)) ||
    inputs.every((input) => input.type !== "address" || /token|asset|pool|market/i.test(input.name ?? "")))

/** The words of a getter or an event that name its subject: `getPriceOracle` and `PriceOracleUpdated` have the same. */
const subjectOf = (name: string): ReadonlySet<string> =>
  new Set(wordsOf(name).filter((word) => !REPLACEMENTS.has(word) && word !== "get" && word !== "address"))

/** Whether two names have the same subject, as `ramp_A` and `RampA` have. */
export const haveSameSubject = (first: string, second: string): boolean =>
  subjectOf(first).symmetricDifference(subjectOf(second)).size === 0

/** How much an address getter looks like a setting. One such as `lastDepositor` is traffic. */
export const likenessOfGetter = (name: string): Likeness => {
  const words = wordsOf(name)
  if (words.some((word) => /^(?:last|highest|winner)$/.test(word))) return "traffic"
  return words.some((word) => SETTINGS.has(word) && word !== "address") ? "clear" : "likely"
}

/** Whether a getter names someone with power over its contract, as `curator` and `feeManager` do. */
export const namesPower = (getter: string): boolean =>
  likenessOfGetter(getter) === "clear" && POWERS.has(wordsOf(getter).findLast((word) => word !== "address")!)

/**
 * Whether an event says just that a getter has a new value, as `SetGuardian` does for `guardian`. With a flag or a list,
 * as in `AdminSet(account, isAdmin)`, an event is about a set of such addresses instead.
 */
export const isSetterOf = (getter: string, { name, inputs }: AbiEvent): boolean =>
  wordsOf(name).some((word) => REPLACEMENTS.has(word)) &&
  haveSameSubject(name, getter) &&
  !inputs.some(({ type }) => type.endsWith("]") || (type === "bool" && inputs.length > 1))

const subjectsOf = ({ name, inputs }: AbiEvent | AbiFunction): ReadonlyArray<ReadonlySet<string>> =>
  [name, ...inputs.map((input) => input.name ?? "")].map(subjectOf)

/** Whether the name of an event or function, or that of one of its arguments, has the whole subject of a getter. */
export const mentions = (getter: string, item: AbiEvent | AbiFunction): boolean =>
  subjectsOf(item).some((subject) => subject.isSupersetOf(subjectOf(getter)))

/**
 * Whether the name of an event, or that of one of its arguments, shares a word with the subject of a getter, as
 * `newOwner` does with `pendingOwner`.
 */
export const resembles = (getter: string, item: AbiEvent): boolean =>
  subjectsOf(item).some((subject) => !subject.isDisjointFrom(subjectOf(getter)))

/** Whether an event can be about any setting, because only its arguments say which, as in `AddressSet(id, value)`. */
export const isGeneric = ({ name }: AbiEvent): boolean =>
  [...subjectOf(name)].every((word) =>
    /^(?:file|config|configuration|param|parameter|setting|value|contract)$/.test(word),
  )

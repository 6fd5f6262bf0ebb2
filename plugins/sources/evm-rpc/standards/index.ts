import { toEventSignature } from "viem/utils"
import type { QueueName } from "../selectors/queue.ts"
import { accessControl } from "./access-control.ts"
import { accessManager } from "./access-manager.ts"
import { account } from "./account.ts"
import { aragonAcl, aragonDao } from "./aragon.ts"
import { beacon } from "./beacon.ts"
import { curated } from "./curated.ts"
import { erc20 } from "./erc20.ts"
import { erc4626 } from "./erc4626.ts"
import { erc721 } from "./erc721.ts"
import { governor } from "./governor.ts"
import { holders } from "./holders.ts"
import { multiOwnable } from "./multi-ownable.ts"
import { ownableRoles } from "./ownable-roles.ts"
import { ownable } from "./ownable.ts"
import { pausable } from "./pausable.ts"
import { priceFeed } from "./price-feed.ts"
import { proxies } from "./proxies.ts"
import { proxyAdmin } from "./proxy-admin.ts"
import { rolesAuthority } from "./roles-authority.ts"
import { safe } from "./safe.ts"
import { smartAccount } from "./smart-account.ts"
import type { Change, ControlPreset, Standard, Terms, Trait } from "./standard.ts"
import { timelock } from "./timelock.ts"
import { upgradeExecutor } from "./upgrade-executor.ts"
import { wards } from "./wards.ts"
import { zodiacDelay } from "./zodiac-delay.ts"
import { zodiacModule } from "./zodiac-module.ts"

const TABLE = {
  account,
  erc20,
  erc721,
  erc4626,
  safe,
  "smart-account": smartAccount,
  timelock,
  governor,
  "zodiac-delay": zodiacDelay,
  "zodiac-module": zodiacModule,
  "proxy-admin": proxyAdmin,
  beacon,
  "access-manager": accessManager,
  "aragon-acl": aragonAcl,
  "aragon-dao": aragonDao,
  "roles-authority": rolesAuthority,
  "upgrade-executor": upgradeExecutor,
  "price-feed": priceFeed,
  ownable,
  "access-control": accessControl,
  "ownable-roles": ownableRoles,
  "multi-ownable": multiOwnable,
  wards,
  curated,
  pausable,
}

export type Kind = keyof typeof TABLE

/** The standards by kind. Where a contract's standards differ, as in their nouns, the first one counts. */
export const STANDARDS: Readonly<Record<Kind, Standard>> = TABLE

export const KINDS = Object.keys(TABLE) as ReadonlyArray<Kind>

export const TERMS: ReadonlyArray<Terms> = [...Object.values(STANDARDS), holders, proxies]

export const ALL_ROLES = Object.values(STANDARDS).flatMap(({ roles = [] }) => roles)

export const QUEUE_TERMS = Object.values(STANDARDS).flatMap(({ queues = [] }) => queues)

/** Returns the signature of the event that adds a call to a queue on the chain. */
export const addedTo = (queue: Exclude<QueueName, "safe">): string =>
  toEventSignature(QUEUE_TERMS.find(({ name }) => name === queue)!.added)

interface Recognised {
  readonly kinds: ReadonlyArray<string>
}

export const standardsOf = ({ kinds }: Recognised): ReadonlyArray<Standard> =>
  KINDS.filter((kind) => kinds.includes(kind)).map((kind) => STANDARDS[kind])

/** Returns the standards by which a contract is described. A vault is not also called a token. */
export const describingStandardsOf = (contract: Recognised): ReadonlyArray<Standard> => {
  const implied = new Set(standardsOf(contract).map(({ refines }) => refines))
  return standardsOf({ kinds: contract.kinds.filter((kind) => !implied.has(kind)) })
}

export const hasTrait = (contract: Recognised, trait: Trait): boolean =>
  standardsOf(contract).some(({ traits }) => traits.includes(trait))

/** Returns the changes of control that a contract's standards declare: all, or those of one preset. */
export const changesOf = (contract: Recognised, preset?: ControlPreset): ReadonlyArray<Change> =>
  standardsOf(contract).flatMap(({ control }) =>
    preset === undefined ? Object.values(control?.changes ?? {}).flat() : (control?.changes[preset] ?? []),
  )

/** The events that change a contract's owners, roles or code, or pause it, each with its sentence. */
export const CONTROL_EVENTS = [
  ...changesOf({ kinds: KINDS }).map(({ events }) => events),
  ...TERMS.map(({ controlEvents = {} }) => controlEvents),
].flatMap((events) => Object.entries(events))

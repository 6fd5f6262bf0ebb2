/*
 * Written by `npm run docs` from the schemas in core/model. Do not edit it.
 * An editor completes keys only while the call fits the typed overload, so a half-written definition must fit: every
 * key is optional, and other keys and texts are allowed.
 */
export interface PutInputs {
  readonly network: {
    /** Required. The name of this resource, unique among those of its kind. */
    readonly id?: string | undefined
    /** Required. The name of the source plugin that reads the chain, such as evm-rpc. */
    readonly module?: string | undefined
    /** Required. The settings of that plugin. */
    readonly config?: Record<string, unknown> | undefined
    /** The deepest reorg that can be handled, in blocks before the checkpoint. The default is the source's own, or else `BLOCKWATCHER_JOURNAL_DEPTH`. */
    readonly journalDepth?: number | bigint | null | undefined
    /** What messages call addresses, such as `{ "0x…": Treasury }`. */
    readonly names?: Record<string, unknown> | null | undefined
    /** The base URL of a block explorer, for links in messages. Well-known chains have a default. */
    readonly explorer?: string | null | undefined
    readonly [key: string]: unknown
  }
  readonly monitor: {
    /** Required. The name of this resource, unique among those of its kind. */
    readonly id?: string | undefined
    /** Required. The id of the network to watch. */
    readonly network?: string | undefined
    /** Required. What to look for and decode. Its keys depend on the network's source. */
    readonly selector?: Record<string, unknown> | undefined
    /** A CEL expression that filters the events, such as `args.value > 1000`. */
    readonly predicate?: string | null | undefined
    /** A threshold, cooldown, sum or alert that decides which hits become matches. A hit is an event that passed the predicate. */
    readonly gate?: {
      /** Required. Matches when `count` hits fall within the window. */
      readonly type?: "threshold" | undefined
      /** Required. The number of hits needed. */
      readonly count?: number | bigint | undefined
      /** The length of the window, such as `90s`, `15m` or `7d`: at most 24 days. It is required, unless it is given in ms. */
      readonly window?: string | undefined
      /** The length of the window in ms, instead of `window`. */
      readonly windowMs?: number | bigint | undefined
      /** A CEL expression, such as `args.from`. The gate treats each of its values separately. */
      readonly by?: string | null | undefined
      /** A CEL expression. The gate then counts its different values instead of hits. */
      readonly distinct?: string | undefined
      readonly [key: string]: unknown
    } | {
      /** Required. Lets a hit through, and drops those that follow within the window. */
      readonly type?: "max_once" | undefined
      /** The length of the window, such as `90s`, `15m` or `7d`: at most 24 days. It is required, unless it is given in ms. */
      readonly window?: string | undefined
      /** The length of the window in ms, instead of `window`. */
      readonly windowMs?: number | bigint | undefined
      /** A CEL expression, such as `args.from`. The gate treats each of its values separately. */
      readonly by?: string | null | undefined
      /** A name, such as the watched address. At a pager, the critical matches of one block with this name share an incident, which stays open until they are acknowledged or retracted. */
      readonly incident?: string | undefined
      readonly [key: string]: unknown
    } | {
      /** Required. Matches when the total within the window exceeds a limit. */
      readonly type?: "sum" | undefined
      /** Required. A CEL expression for what is added up, such as `args.value`. */
      readonly of?: string | undefined
      /** Required. The limit that the total must exceed. */
      readonly above?: string | number | bigint | undefined
      /** Required. The length of the window, such as `90s`, `15m`, `25h` or `7d`: at most a year. */
      readonly window?: string | undefined
      /** A CEL expression, such as `args.from`. The gate treats each of its values separately. */
      readonly by?: string | null | undefined
      /** A name, such as the watched address. At a pager, the critical matches of one block with this name share an incident, which stays open until they are acknowledged or retracted. */
      readonly incident?: string | undefined
      readonly [key: string]: unknown
    } | {
      /** Required. Fires an alert when the predicate begins to hold, and resolves it when it no longer does. */
      readonly type?: "edge" | undefined
      /** A CEL expression, such as `args.from`. The gate treats each of its values separately. */
      readonly by?: string | null | undefined
      /** A second predicate. The alert resolves only when this one is true and the monitor's is false. */
      readonly resolves?: string | undefined
      /** The time between reminders of an alert that still fires, from `1m` to a year. */
      readonly repeat?: string | undefined
      /** A predicate that chooses which further hits of a firing alert are reported as updates. */
      readonly repeatWhen?: string | undefined
      /** A predicate. The first hit for which it is true is a match, and makes the alert critical until it resolves. */
      readonly criticalWhen?: string | undefined
      /** A name, such as the watched address. At a pager, the critical matches of one block with this name share an incident, which stays open until they are acknowledged or retracted. */
      readonly incident?: string | undefined
      readonly [key: string]: unknown
    } | {
      /** Required. Fires an alert when no hit came within the window, and resolves it at the next hit. */
      readonly type?: "absence" | undefined
      /** Required. The length of the window, such as `90s`, `15m`, `25h` or `7d`: at most a year. */
      readonly window?: string | undefined
      /** A CEL expression, such as `args.from`. The gate treats each of its values separately. */
      readonly by?: string | null | undefined
      /** A predicate. The gate starts waiting for a hit only at an event for which it is true. */
      readonly opens?: string | undefined
      /** The values of `by` that are expected even before their first hit, as `{ list: ID }`. */
      readonly keys?: {
        /** Required. The id of a list. */
        readonly list?: string | undefined
        readonly [key: string]: unknown
      } | undefined
      /** The time between reminders of an alert that still fires, from `1m` to a year. */
      readonly repeat?: string | undefined
      readonly [key: string]: unknown
    } | null | { readonly type?: "threshold" | "max_once" | "sum" | "edge" | "absence" | (string & {}) } | undefined
    /** The ids of its sinks, to which routes add. Without any, matches appear only in queries and subscriptions; an empty list says that you intend this. */
    readonly sinks?: ReadonlyArray<string> | undefined
    /** With false, the monitor is turned off. Default: `true`. */
    readonly enabled?: boolean | undefined
    /** The heading of its messages; the monitor's id by default. */
    readonly title?: string | number | bigint | boolean | null | undefined
    /** How urgent its matches are. Default: `"warning"`. */
    readonly severity?: "info" | "warning" | "critical" | (string & {}) | null | undefined
    /** Names and values by which routes and silences select it, such as `{ team: security }`. */
    readonly labels?: Record<string, unknown> | null | undefined
    /** A template that replaces the default sentence of its messages. */
    readonly message?: string | null | undefined
    readonly [key: string]: unknown
  }
  readonly sink: {
    /** Required. The name of this resource, unique among those of its kind. */
    readonly id?: string | undefined
    /** Required. The name of the sink plugin, such as webhook or slack. */
    readonly module?: string | undefined
    /** Required. The settings of that plugin. */
    readonly config?: Record<string, unknown> | undefined
    /** How a failed delivery is tried again. */
    readonly retry?: {
      /** The attempts after which a delivery becomes a dead letter. A `DURABLE` buffer retries forever. Default: `8`. */
      readonly maxAttempts?: number | bigint | undefined
      /** The backoff after the first failure, in ms. It doubles with each further one. Default: `200`. */
      readonly initialBackoffMs?: number | bigint | undefined
      /** The longest backoff, in ms. Default: `30000`. */
      readonly maxBackoffMs?: number | bigint | undefined
      readonly [key: string]: unknown
    } | undefined
    /** Limits the deliveries from each network. Those over the limit wait in a `DURABLE` buffer, or else become dead letters. */
    readonly throttle?: {
      /** The most deliveries in a window. Default: `60`. */
      readonly maxDeliveries?: number | bigint | undefined
      /** The length of a window, in ms. Its first delivery opens it. Default: `60000`. */
      readonly windowMs?: number | bigint | undefined
      readonly [key: string]: unknown
    } | null | undefined
    /** Collects matches, and sends them together as one digest. */
    readonly aggregate?: {
      /** How long after its first match a digest is sent, in ms. Default: `30000`. */
      readonly windowMs?: number | bigint | undefined
      /** A digest is sent at once when it holds this many matches. Default: `100`. */
      readonly maxBatch?: number | bigint | undefined
      readonly [key: string]: unknown
    } | null | undefined
    /** The number of deliveries in flight per network. Above 1, matches can arrive out of order. Default: `1`. */
    readonly concurrency?: number | bigint | undefined
    /** With `MEMORY`, the network waits for a slow receiver. With `DURABLE`, the backlog grows in the database. For destinations and brokers, the default is `DURABLE`. Default: `"MEMORY"`. */
    readonly buffer?: "MEMORY" | "DURABLE" | (string & {}) | undefined
    /** Whether the sink gets a reset after the database was restored from a backup. Default: `false`. */
    readonly resets?: boolean | undefined
    /** How deep a match's block must be before the sink gets it: a number of blocks, `safe` or `finalized`, or a map from each network's id to one of those. */
    readonly confirmations?: number | bigint | "safe" | "finalized" | (string & {}) | Record<string, unknown> | undefined
    readonly [key: string]: unknown
  }
  readonly list: {
    /** Required. The name of this resource, unique among those of its kind. */
    readonly id?: string | undefined
    /** Required. The members of the list, such as addresses. */
    readonly values?: ReadonlyArray<string> | undefined
    readonly [key: string]: unknown
  }
  readonly route: {
    /** Required. The name of this resource, unique among those of its kind. */
    readonly id?: string | undefined
    /** Required. The monitors whose matches are sent. `{}` selects all. */
    readonly match?: {
      /** The match has one of these severities. */
      readonly severity?: ReadonlyArray<"info" | "warning" | "critical" | (string & {})> | "info" | "warning" | "critical" | (string & {}) | undefined
      /** The monitor has all of these labels, with exactly these values. */
      readonly labels?: Record<string, unknown> | undefined
      /** The monitor watches one of these networks. */
      readonly networks?: ReadonlyArray<string> | string | undefined
      /** The monitor has one of these ids. */
      readonly monitors?: ReadonlyArray<string> | string | undefined
      readonly [key: string]: unknown
    } | undefined
    /** Required. The ids of the sinks that get those matches. */
    readonly sinks?: ReadonlyArray<string> | string | undefined
    /** Whether the destinations among those sinks also receive faults, such as a node that does not answer. Default: `false`. */
    readonly faults?: boolean | undefined
    /** With `faults`: only the faults of these severities are sent, whatever `match.severity` and the severities of the monitors are. */
    readonly faultSeverity?: ReadonlyArray<"info" | "warning" | "critical" | (string & {})> | "info" | "warning" | "critical" | (string & {}) | undefined
    readonly [key: string]: unknown
  }
  readonly silence: {
    /** Required. The name of this resource, unique among those of its kind. */
    readonly id?: string | undefined
    /** Required. The monitors that are silenced. `{}` selects all. */
    readonly match?: {
      /** The match has one of these severities. */
      readonly severity?: ReadonlyArray<"info" | "warning" | "critical" | (string & {})> | "info" | "warning" | "critical" | (string & {}) | undefined
      /** The monitor has all of these labels, with exactly these values. */
      readonly labels?: Record<string, unknown> | undefined
      /** The monitor watches one of these networks. */
      readonly networks?: ReadonlyArray<string> | string | undefined
      /** The monitor has one of these ids. */
      readonly monitors?: ReadonlyArray<string> | string | undefined
      /** The monitor is of these watches. */
      readonly watches?: ReadonlyArray<string> | string | undefined
      /** The monitor is of these addresses. */
      readonly addresses?: ReadonlyArray<string> | string | undefined
      /** Only the matches for which the `by` of the monitor's gate has one of these values. */
      readonly keys?: ReadonlyArray<string | number | bigint | boolean> | string | number | bigint | boolean | undefined
      readonly [key: string]: unknown
    } | undefined
    /** When the silence starts, as an RFC 3339 time with its zone; at once by default. */
    readonly from?: string | undefined
    /** Required. When the silence ends, as an RFC 3339 time with its zone. The API refuses a past time, and an expired seed has no effect. */
    readonly until?: string | undefined
    /** Why the silence exists. */
    readonly comment?: string | number | bigint | boolean | null | undefined
    /** The ids of the destinations to silence; all by default. Other kinds of sink are refused. */
    readonly sinks?: ReadonlyArray<string> | string | undefined
    /** Whether the silence also holds back messages about faults. Default: `false`. */
    readonly faults?: boolean | undefined
    readonly [key: string]: unknown
  }
  readonly watch: {
    /** Required. The name of this resource, unique among those of its kind. */
    readonly id?: string | undefined
    /** Required. The addresses to derive monitors for. */
    readonly addresses?: ReadonlyArray<{
      /** Required. The id of the network that the address is on. */
      readonly network?: string | undefined
      /** Required. A contract or wallet of yours. */
      readonly address?: string | undefined
      /** What messages call it. */
      readonly name?: string | number | bigint | boolean | null | undefined
      /** Its ABI, in any form that a selector's `abi` takes. In a seed file, `{ file: out/Vault.json }` names a file, relative to the seeds directory. It is merged with what the ABI services know. */
      readonly abi?: string | ReadonlyArray<unknown> | Record<string, unknown> | null | undefined
      /** Choices for this address, which override those of the watch value by value. */
      readonly presets?: Record<string, unknown> | null | undefined
      readonly [key: string]: unknown
    }> | undefined
    /** Choices for all addresses. `false` leaves a preset out, `true` takes it although it would be left out, and values replace its defaults. Without a choice, an address gets the presets that fit it. */
    readonly presets?: Record<string, unknown> | null | undefined
    readonly [key: string]: unknown
  }
}

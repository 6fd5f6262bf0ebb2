import { Effect } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import type { CompiledMonitor } from "../../flow/pipeline/matcher.ts"
import { messageOf, type MessageOptions, type Messages } from "../../flow/message/messages.ts"
import type { MatchOrigin } from "../../flow/message/render.ts"
import type { Cursor } from "../../model/cursor.ts"
import { levelsOf, severityOf } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import { addressKey } from "../../model/watch.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import { namedNetwork } from "../watches/names.ts"
import { vocabulariesOn } from "../watches/vocabularies.ts"
import type { Catalog } from "./catalog.ts"
import { pluginOfNetwork } from "./network-plugin.ts"

/** Walks the type of a monitor's events once, because each delivery with a template asks for the result. */
const optionalNamesOfCompiled = oncePerObject((compiled: CompiledMonitor) => compiled.optionalFields())

type MatchDefinitions = Pick<MatchOrigin, "monitor" | "isFormer" | "correction">

/** Messages for the monitors and networks of a catalog. */
export const catalogMessages = (
  catalog: Catalog,
  plugins: Plugins["Service"],
  storage: Storage["Service"],
  publicUrl?: string,
): Messages => {
  const { revisions } = catalog.monitors
  const current = ({ monitor }: Match): MatchDefinitions => ({
    monitor: catalog.monitors.get(monitor)?.stored.definition,
  })

  const findProvenance = Effect.fnUntraced(function* (match: Match & { readonly cursor?: Cursor }, life?: number) {
    const { id, network } = match
    const cursor = match.cursor ?? (yield* storage.matchById(id))?.cursor
    const [lives = []] = cursor === undefined ? [] : yield* storage.attentionOfLives([{ id, network, cursor }])
    return lives.find((one) => one.life === (life ?? one.life))
  })

  const formerOf = Effect.fnUntraced(function* (
    match: Match,
    options: MessageOptions,
  ): Effect.fn.Return<MatchDefinitions, StorageError> {
    const provenance = options.provenance ?? (yield* findProvenance(match, options.life))
    const former = provenance && revisions.formerOf(match.network, { ...provenance, monitor: match.monitor })
    const monitor = former && (yield* revisions.definitionOf(storage, former))
    if (!monitor) return current(match)
    const now = catalog.monitors.get(match.monitor)?.stored
    return {
      monitor,
      isFormer: former.matchRevision === provenance.revision,
      correction: now?.matchRevision === former.matchRevision ? now.definition : undefined,
    }
  })

  /**
   * Finds the definition that made a match. The current one stands in while the database is away, so that an alert is
   * never lost to its wording.
   */
  const madeBy = (match: Match, options: MessageOptions): Effect.Effect<MatchDefinitions> =>
    options.monitor !== undefined
      ? Effect.succeed({ monitor: options.monitor })
      : revisions.load(storage).pipe(
          Effect.flatMap(() =>
            revisions.hasFormer(match.network, match.monitor)
              ? formerOf(match, options)
              : Effect.succeed(current(match)),
          ),
          Effect.orElseSucceed(() => current(match)),
        )

  return {
    severityOf: (monitor) => {
      const definition = catalog.monitors.get(monitor)?.stored.definition
      return severityOf(definition && levelsOf(definition).at(-1))
    },
    optionalNamesOf: (monitor) => {
      const active = catalog.monitors.get(monitor)?.active
      return active?._tag === "Success" ? optionalNamesOfCompiled(active.success.compiled) : undefined
    },
    of: (matches, options = {}) =>
      Effect.flatMap(madeBy(matches.at(-1)!, options), (made) => {
        const match = matches.at(-1)!
        const network = namedNetwork(catalog, match.network)
        const message = messageOf(
          matches,
          {
            ...made,
            network,
            vocabularyOf: vocabulariesOn(catalog.watches, match.network),
            isDerived: catalog.watches.ownersOf(match.monitor).length > 0,
            controlled: catalog.watches.controlledThrough(match.monitor),
            foundWith: (address) =>
              Object.keys(
                catalog.watches.derivations.get(addressKey({ network: match.network, address }))?.names ?? {},
              ),
            source: network && pluginOfNetwork(plugins, network),
            // The matches of a tested monitor are not stored.
            publicUrl: options.monitor === undefined ? publicUrl : undefined,
          },
          options,
        )
        // A template that fails gives its monitor a warning.
        return made.monitor?.message === undefined
          ? message
          : Effect.ensuring(
              message,
              Effect.sync(() => catalog.monitors.touch(match.monitor)),
            )
      }),
  }
}

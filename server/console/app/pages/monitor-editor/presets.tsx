import { useMutation } from "@tanstack/react-query"
import { useEffect, useEffectEvent, useState } from "react"
import { useLocation } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { refresh } from "../../api/queries.ts"
import { ApiError, request } from "../../api/request.ts"
import { focusHeading } from "../../shell/focus.ts"
import { paths } from "../../shell/paths.ts"
import { Button, LinkButton } from "../../ui/button.tsx"
import { NEW, Refusal } from "../../ui/editing.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Form } from "../../ui/fields.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Section } from "../../ui/page.tsx"
import { labelOf } from "../../ui/schema-form/schema.ts"
import { toast } from "../../ui/toast.tsx"
import { counted, shortHex, visible } from "../../ui/values.tsx"
import { editedChoice, textOf } from "../contracts/tuning.ts"
import { type Choices, choicesOf, DEPOSITS, findWatched, valuesOf, type Watch } from "../contracts/watch.ts"
import { AlarmRouting, routeAlarms } from "./alarm-routing.tsx"
import { Coverage, linesOf } from "./coverage.tsx"
import type { MonitorInput } from "./draft.ts"
import { SAVE } from "./editor.tsx"
import {
  type Generated,
  inputOf,
  Offered,
  type OfferedMonitor,
  PresetRow,
  sentence,
  type Values,
} from "./preset-row.tsx"
import { SinksField } from "./sinks-field.tsx"
import { addToWatch, useTarget, WatchFields } from "./watch-fields.tsx"

export const INSPECT = graphql(
  `
    query InspectAddress($network: ID!, $address: String!) {
      inspectAddress(network: $network, address: $address) {
        network
        address
        summary
        notes
        control
        holdings
        blindSpots
        offered {
          offers {
            ...Offered
          }
          notes
        }
      }
    }
  `,
  [Offered],
)

const isAdvisable = ({ stored, isNoise }: OfferedMonitor): boolean => stored === null && !isNoise

export interface PresetsProps {
  readonly inspection: ResultOf<typeof INSPECT>["inspectAddress"]
  readonly watches: ReadonlyArray<Watch>
  /** The sinks that are ticked at first. */
  readonly sinks: ReadonlyArray<string>
  /** Hands a monitor to the editor, and returns the editor's path. */
  readonly onOpen: (monitor: MonitorInput) => string
}

/**
 * Puts an address into a watch. Its deposits, which no watch derives, become ordinary monitors. So do all presets of an
 * address that is already in a watch.
 */
export const Presets = ({ inspection, watches, onOpen, ...props }: PresetsProps) => {
  const { network, address, summary, notes, control, holdings, blindSpots, offered } = inspection
  const [holder] = useState(() => findWatched(watches, inspection)?.watch.id)
  const { offers } = offered
  const [, navigate] = useLocation()
  const [target, setTarget] = useTarget(watches)
  const shared = choicesOf(watches.find(({ id }) => id === target.watch))
  const [ticks, setTicks] = useState<Readonly<Record<string, boolean>>>({})
  const [typed, setTyped] = useState<Readonly<Record<string, Values>>>({})
  // After a failure, the next attempt saves only the rest.
  const [saved, setSaved] = useState<ReadonlyArray<string>>([])
  const [isAdded, setAdded] = useState(false)
  const [generated, setGenerated] = useState<Readonly<Record<string, Generated>>>({})
  const [sinks, setSinks] = useState(props.sinks)
  const [destinations, setDestinations] = useState<ReadonlyArray<string>>([])
  const [isUsed, setUsed] = useState(false)
  const [isDue, setDue] = useState(false)
  const [refused, setRefused] = useState<ApiError | null>(null)

  const withSinks = (monitor: MonitorInput) => (sinks.length === 0 ? monitor : { ...monitor, sinks: [...sinks] })
  const rows = offers.map(({ preset: { name: preset }, leftOut, values, monitors: usual }) => {
    const isOrdinary = preset === DEPOSITS || holder !== undefined
    const isUsual = isOrdinary
      ? preset === DEPOSITS && usual.some(isAdvisable)
      : shared[preset] === undefined
        ? usual.some(({ isNoise }) => !isNoise)
        : shared[preset] !== false && (usual.length > 0 || typeof shared[preset] === "object")
    const isTicked = ticks[preset] ?? isUsual
    const all = typeof generated[preset] === "object" ? generated[preset] : usual
    // Noise is taken only if the preset was ticked for nothing else.
    const isWanted = (one: OfferedMonitor) =>
      one.stored === null && (!one.isNoise || all.every(({ isNoise }) => isNoise))
    const taken = isTicked ? all.filter(isWanted) : []
    const watched = all
      .flatMap((one) => (taken.includes(one) ? [inputOf(one)] : one.stored === null ? [] : [inputOf(one.stored)]))
      .filter(({ enabled }) => enabled !== false)
      .map((input) => ({ preset, input }))
    const inherited = Object.fromEntries(
      Object.entries(valuesOf(shared[preset])).map(([key, one]) => [key, textOf(one)]),
    )
    // A preset that is given a value keeps the others that its fields show.
    const shown = typed[preset] && { ...(shared[preset] === undefined && (values as Values)), ...typed[preset] }
    const choice = editedChoice(undefined, isUsual, { isOn: isTicked, typed: shown })
    const isWhole = all.length > 0 && watched.length === all.length
    return { preset, isOrdinary, isTicked, inherited, choice, leftOut, taken: taken.map(inputOf), watched, isWhole }
  })
  const ticked = rows.filter(({ isTicked }) => isTicked).map(({ preset }) => preset)
  const alarms = rows.filter(({ isOrdinary }) => !isOrdinary)
  const isWatching = alarms.some(({ isTicked }) => isTicked)
  const ordinary = rows
    .flatMap(({ isOrdinary, taken }) => (isOrdinary ? taken : []))
    .filter(({ id }) => !saved.includes(id))
    .map(withSinks)

  const create = async () => {
    if (isWatching && !isAdded) {
      await routeAlarms(destinations)
      const choices = alarms.flatMap(({ preset, choice }) => (choice === undefined ? [] : [[preset, choice] as const]))
      await addToWatch(target, { network, address }, Object.fromEntries(choices) satisfies Choices)
      setAdded(true)
    }
    for (const [i, input] of ordinary.entries()) {
      await request(SAVE, { input: { ...input, ifRevision: NEW } }).catch(({ code, message }: ApiError) => {
        const done = i === 0 && !isWatching ? "" : `All but ${counted(ordinary.length - i, "monitor")} is saved: `
        throw new ApiError({ message: done + message, extensions: { code } })
      })
      setSaved((before) => [...before, input.id])
    }
  }
  const save = useMutation({ mutationFn: create, onError: setRefused, onSettled: () => refresh() })

  const omitted = rows.filter(({ isWhole }) => !isWhole)
  const unchosen = omitted.filter(({ leftOut }) => leftOut === null).map(({ preset }) => labelOf(preset))
  const unwatched = [
    ...blindSpots,
    ...omitted.flatMap(({ leftOut }) => leftOut ?? []),
    ...(unchosen.length === 0 ? [] : [`Not chosen, or disabled: ${unchosen.join(", ")}.`]),
  ]

  const submit = useEffectEvent(() => {
    setDue(false)
    setUsed(true)
    const incomplete = ticked.filter((name) => generated[name] === "incomplete").map(labelOf)
    const refuse = (message: string) => setRefused(new ApiError({ message }))
    if (incomplete.length > 0) return refuse(`Complete or untick: ${incomplete.join(", ")}.`)
    if (!isWatching && ordinary.length === 0)
      return refuse(
        ticked.length === 0 ? "Tick a preset." : "These monitors exist already. Tune them, or choose “Write your own”.",
      )
    setRefused(null)
    save.mutate(undefined, {
      onSuccess: () => {
        const count = counted(ordinary.length, "monitor is", "monitors are")
        toast(isWatching ? `The address is in the watch ${target.watch}.` : `${count} saved.`)
        navigate(
          isWatching ? paths.contracts({ network, search: address }) : paths.monitors({ network, text: address }),
        )
      },
    })
  })
  // oxlint-disable-next-line react/set-state-in-effect -- it renders again only while a refusal is shown
  useEffect(() => setRefused(null), [ticks, generated, target])
  // Saving waits for the monitors of values that were just typed.
  const isReady = isDue && ticked.every((name) => generated[name] !== "pending")
  // oxlint-disable-next-line react/set-state-in-effect -- it runs once for each save
  useEffect(() => void (isReady && submit()), [isReady])

  return (
    <Form onSubmit={() => setDue(!save.isPending)}>
      <div role="status">
        <p className="lead">{visible(summary.replace(address, shortHex(address)))}</p>
        {notes.map((note) => (
          <p key={note} className="hint">
            {sentence(visible(note))}
          </p>
        ))}
      </div>
      {control.length + holdings.length > 0 && (
        <div className="panel padded">
          <Facts
            items={[
              ["Who can change it", linesOf(control)],
              ["What it holds", linesOf(holdings)],
            ]}
          />
        </div>
      )}
      {holder !== undefined && (
        <Notice
          tone="neutral"
          title={`It is already in the watch ${holder}`}
          action={<LinkButton href={paths.contracts({ network, search: address })}>Tune it</LinkButton>}
        />
      )}
      {offers.length === 0 ? (
        <Empty title="No preset fits this address">Choose “Write your own” to watch its events or calls.</Empty>
      ) : (
        <>
          <Section
            title="Presets"
            description="With how often each would have fired lately. A watch widens or leaves out a noisy preset only after its first few messages."
            actions={
              <Button
                variant="quiet"
                onPress={() => setTicks(Object.fromEntries(rows.map(({ preset }) => [preset, false])))}
              >
                Untick all
              </Button>
            }
          >
            <ul className="panel">
              {offers.map((offer, i) => {
                const { name } = offer.preset
                return (
                  <PresetRow
                    key={name}
                    {...{ subject: { network, address }, offer, notes: offered.notes, isUsed }}
                    inherited={rows[i]!.inherited}
                    typed={typed[name] ?? {}}
                    onType={(values) => setTyped({ ...typed, [name]: values })}
                    isTicked={ticked.includes(name)}
                    onTick={(isOn) => setTicks({ ...ticks, [name]: isOn })}
                    onGenerated={(result) => setGenerated((before) => ({ ...before, [name]: result }))}
                    onOpen={(monitor) => {
                      focusHeading()
                      navigate(onOpen(withSinks(monitor)))
                    }}
                  />
                )
              })}
            </ul>
            <p className="hint">{offered.notes.join(" ")}</p>
          </Section>
          {isWatching && (
            <Section title="The watch" description="It derives these monitors, and keeps them current.">
              <div className="panel padded editor-fields">
                <WatchFields watches={watches} value={target} onChange={setTarget} />
                <AlarmRouting
                  monitors={alarms.flatMap(({ taken }) => taken)}
                  suggested={props.sinks}
                  values={destinations}
                  onChange={setDestinations}
                />
              </div>
            </Section>
          )}
          {ordinary.length > 0 && (
            <Section
              title={holder === undefined ? "Who gets the deposits" : "Who gets the matches"}
              description="Their monitors are ordinary ones, which no watch changes."
            >
              <div className="panel padded editor-fields">
                <SinksField monitors={ordinary} values={sinks} onChange={setSinks} />
              </div>
            </Section>
          )}
          <Coverage network={network} watched={rows.flatMap(({ watched }) => watched)} unwatched={unwatched} />
          <Refusal error={refused} />
          <Button type="submit" variant="primary" isPending={isDue || save.isPending}>
            {isWatching ? "Watch this address" : "Create the monitors"}
          </Button>
        </>
      )}
    </Form>
  )
}

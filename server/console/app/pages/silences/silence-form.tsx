/*
 * The pages that create and edit a silence, which keeps the messages of some monitors from destinations for a time. A
 * silence that is too wide hides real alerts, so the form says in one sentence what it will silence.
 *
 * 1. The selection starts from the stored silence, or from the URL's parameters, as when someone follows a link in a
 *    message. If that already narrows it, its fields are folded away.
 * 2. Submitting checks that the end is in the future and after the start, and asks before it silences every monitor.
 * 3. Saving sends the revision that was loaded, so that it cannot overwrite someone else's edit.
 *
 * A duration counts from the start of a new silence, and from the end of a stored one. For example, choosing 1 hour at
 * 14:00 ends a new silence at 15:00, but extends one that lasts until 16:00 to 17:00.
 */
import { useMutation } from "@tanstack/react-query"
import { useState } from "react"
import { useLocation } from "wouter"
import { graphql, type ResultOf, type VariablesOf } from "../../api/graphql.ts"
import { startsLater } from "../../api/incidents.ts"
import { refresh, useApi } from "../../api/queries.ts"
import { ApiError, request } from "../../api/request.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { Question } from "../../ui/dialog.tsx"
import { CopyAsSeed, NEW, problemsOf, Refusal, SeedNotice } from "../../ui/editing.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Checkbox, Form, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { errorAt, problemsUnder } from "../../ui/problems.ts"
import { Fold } from "../../ui/schema-form/fold.tsx"
import { formatLocalTime, localValue } from "../../ui/time-field.tsx"
import { toast } from "../../ui/toast.tsx"
import { useNow } from "../../ui/values.tsx"
import { IdCheckboxes, MatchFields, SelectedNow } from "../routes/match-fields.tsx"
import {
  destinationsOf,
  EVERY_MONITOR,
  idsOf,
  type Matcher,
  MatchInWords,
  Names,
  orNull,
  selectsAll,
} from "../routes/match.tsx"
import { DEFAULT_END, type End, EndField, timeOf, WHOLE_DAY } from "./end-field.tsx"
import { LinesField } from "./lines-field.tsx"
import { DESTINATIONS, LEVELS, PUT_SILENCE, SILENCES, WATCHES } from "./operations.ts"
import { type Start, StartField, startTime } from "./start-field.tsx"

type Silence = ResultOf<typeof SILENCES>["silences"][number]

/** Makes an id for a silence, such as `vault-paused-k3x9q1`, which says something in the audit log and in warnings. */
const newId = ({ monitors, addresses, watches, networks }: Matcher): string => {
  const subject =
    /[a-z\d][\w.-]{0,99}/i.exec(
      monitors?.[0] ?? addresses?.[0]?.slice(0, 10) ?? (watches ?? networks)?.[0] ?? "",
    )?.[0] ?? "silence"
  return `${subject}-${Math.random().toString(36).slice(2, 8)}`
}

const MONITOR = graphql(`
  query SilencedMonitor($id: ID!) {
    monitor(id: $id) {
      id
    }
  }
`)

/**
 * Refuses monitors that do not exist. The API accepts them, because a seed may come before its monitor. A person has
 * mistyped one, and would believe that it is silenced.
 */
const requireMonitors = async (ids: ReadonlyArray<string>): Promise<void> => {
  const found = await Promise.all(ids.map((id) => request(MONITOR, { id })))
  const missing = ids.find((_, i) => found[i]!.monitor === null)
  if (missing === undefined) return
  const message = `There is no monitor "${missing}".`
  throw new ApiError({ message, extensions: { code: "INVALID", problems: [{ path: "match.monitors", message }] } })
}

interface Draft {
  readonly match: Matcher
  readonly sinks: ReadonlyArray<string>
  /** When the silence starts; null if it holds at once. */
  readonly from: number | null
  readonly until: number
}

const timeText = (ms: number) =>
  Number.isNaN(ms) ? "the time that you choose" : <strong>{formatLocalTime(ms)}</strong>

const Sentence = ({ match, sinks, from, until }: Draft) => (
  <p className="lead">
    {sinks.length === 0 ? (
      "No destination gets a message"
    ) : (
      <>
        <Names names={sinks} /> {sinks.length === 1 ? "gets" : "get"} no message
      </>
    )}{" "}
    from {selectsAll(match) ? "any monitor" : <MatchInWords match={match} />}{" "}
    {from === null ? "until" : <>between {timeText(from)} and</>} {timeText(until)}.
  </p>
)

interface Props {
  readonly stored?: Silence
  readonly initial: Matcher
  readonly onReload?: () => void
  /** Called after saving or cancelling. */
  readonly onDone: () => void
}

export const SilenceForm = ({ stored, initial, onReload, onDone }: Props) => {
  const [match, setMatch] = useState(initial)
  const [sinks, setSinks] = useState<ReadonlyArray<string>>(idsOf(stored?.sinks ?? []))
  const [planned] = useState(stored && startsLater(stored) ? { at: localValue(Date.parse(stored.from!)) } : null)
  const [start, setStart] = useState<Start>(planned ?? "now")
  const [end, setEnd] = useState<End>(stored ? 0 : DEFAULT_END)
  const [isEndChosen, setEndChosen] = useState(stored !== undefined)
  const [comment, setComment] = useState(stored?.comment ?? "")
  const [wantsFaults, setFaults] = useState(stored?.faults ?? false)
  // A fault has no key.
  const faults = wantsFaults && match.keys === null
  const [startError, setStartError] = useState<string>()
  const [endError, setEndError] = useState<string>()
  const [isAsking, setAsking] = useState(false)
  const destinations = useApi(DESTINATIONS, {})
  const watches = idsOf(useApi(WATCHES, {}).data?.watches ?? [])
  const put = useMutation({
    mutationFn: async (variables: VariablesOf<typeof PUT_SILENCE>) => {
      await requireMonitors(match.monitors?.filter((id) => !stored?.match.monitors?.includes(id)) ?? [])
      return request(PUT_SILENCE, variables)
    },
    onSettled: () => refresh(),
  })
  const problems = problemsOf(put.error)
  const now = useNow()
  const timesAt = (time: number) => {
    // The field has no seconds, and must not make a stored start earlier.
    const from = start === planned ? Date.parse(stored!.from!) : startTime(start, time)
    const base = stored ? Date.parse(stored.until) : Number.isNaN(from) ? time : from
    return { from: start === "now" ? null : from, base, until: timeOf(end, base) }
  }
  const draft = { match, sinks, ...timesAt(now) }

  const save = () => {
    setAsking(false)
    const { from, until } = timesAt(Date.now())
    const input = {
      id: stored?.id ?? newId(match),
      match,
      sinks: orNull(sinks),
      from: from === null ? null : new Date(from).toISOString(),
      until: new Date(until).toISOString(),
      comment: comment.trim() || null,
      faults: faults || null,
      ifRevision: stored?.revision ?? NEW,
    }
    put.mutate(
      { input },
      {
        onSuccess: ({ putSilence: { warning } }) => {
          if (warning !== null) toast(`Saved, but check it: ${warning}.`, "bad")
          else
            toast(`Silenced ${from === null ? "" : `from ${formatLocalTime(from)} `}until ${formatLocalTime(until)}.`)
          onDone()
        },
      },
    )
  }
  const submit = () => {
    if (Number.isNaN(draft.from)) setStartError("Choose a date and time.")
    else if (!(draft.until > now)) setEndError("Choose a date and time in the future.")
    else if (draft.from !== null && draft.until <= draft.from) setEndError("It must end after it starts.")
    else if (selectsAll(match)) setAsking(true)
    else save()
  }

  const selection = (
    <>
      <MatchFields value={match} onChange={setMatch} problems={problemsUnder(problems, "match")}>
        <LinesField
          label="Addresses"
          description="This selects the monitors of these contracts or wallets."
          placeholder="Any address"
          initial={match.addresses}
          error={errorAt(problems, "match.addresses")}
          onChange={(addresses) => setMatch({ ...match, addresses })}
        />
        {(watches.length > 0 || initial.watches !== null) && (
          <IdCheckboxes
            label="Watches"
            error={errorAt(problems, "match.watches")}
            ids={watches}
            values={match.watches ?? []}
            onChange={(ids) => setMatch({ ...match, watches: orNull(ids) })}
          />
        )}
      </MatchFields>
      <LinesField
        label="Only these keys"
        description="A key is the value by which a monitor's gate groups its alerts, such as one vault's address."
        placeholder="All keys"
        initial={match.keys}
        error={errorAt(problemsUnder(problems, "match"), "keys")}
        onChange={(keys) => setMatch({ ...match, keys })}
      />
      <Loaded query={destinations}>
        {(all) => (
          <IdCheckboxes
            label="Only these destinations"
            description={
              destinationsOf(all).length === 0 ? "There is no destination yet." : "With none ticked, all are silenced."
            }
            error={errorAt(problems, "sinks")}
            ids={destinationsOf(all)}
            values={sinks}
            onChange={setSinks}
          />
        )}
      </Loaded>
      {match.keys === null && (
        <Checkbox isSelected={faults} onChange={setFaults}>
          Also hold faults, such as a node that does not answer
        </Checkbox>
      )}
    </>
  )
  // Someone who comes from a message sees only the duration and the button, on one screen of a phone.
  const isChosen = !selectsAll(initial)
  const summary = (
    <div className="rule-summary">
      <Sentence {...draft} />
      <SelectedNow match={match} />
      <p className="muted">
        Only destinations are silenced: webhooks and other sinks get every match. What was already sent is still
        resolved or retracted. {faults ? "Messages about faults are held too." : "Messages about faults are not held."}
      </p>
    </div>
  )
  return (
    <Form onSubmit={submit}>
      <SeedNotice seed={stored?.seed} />
      {isChosen ? summary : selection}
      {(stored === undefined || planned !== null) && (
        <StartField
          value={start}
          onChange={(value) => {
            setStart(value)
            setStartError(undefined)
            setEndError(undefined)
            if (!isEndChosen) setEnd(value === "tomorrow" ? WHOLE_DAY : DEFAULT_END)
          }}
          error={startError ?? errorAt(problems, "from")}
        />
      )}
      <EndField
        base={draft.base}
        isExtended={stored !== undefined}
        value={end}
        onChange={(value) => (setEnd(value), setEndChosen(true), setEndError(undefined))}
        error={endError ?? errorAt(problems, "until")}
      />
      <TextField
        label="Comment"
        placeholder="Optional: why, and who is on it"
        error={errorAt(problems, "comment")}
        value={comment}
        onChange={setComment}
      />
      {isChosen ? (
        <Fold title="Change what is silenced" isNeeded={!!(errorAt(problems, "match") ?? errorAt(problems, "sinks"))}>
          {selection}
        </Fold>
      ) : (
        summary
      )}
      <Refusal error={put.error} fields={["match", "sinks", "from", "until", "comment"]} onReload={onReload} />
      <div className="row silence-submit">
        <Button type="submit" variant="primary" isPending={put.isPending}>
          {stored ? "Save" : "Silence"}
        </Button>
        <Button onPress={onDone}>Cancel</Button>
      </div>
      {isAsking && (
        <Question
          title="Silence every monitor?"
          label="Silence every monitor"
          onConfirm={save}
          onClose={() => setAsking(false)}
        >
          <Sentence {...draft} />
          <p>
            That includes critical monitors, and those that are added later.
            {faults && " Messages about faults are held too."}
          </p>
        </Question>
      )}
    </Form>
  )
}

const PARENT = { href: paths.silences(), title: "Silences" }

export const NewSilence = () => {
  const [, navigate] = useLocation()
  const [{ monitor, network, watch, address, key, severity }] = useParameters()
  // The silence of a warning must not hold back its escalation.
  const isOfWarning = !!monitor && !!severity && severity.toUpperCase() !== "CRITICAL"
  const levels = useApi(LEVELS, { id: monitor ?? "" }, { enabled: isOfWarning, once: true })
  const silenced = isOfWarning ? levels.data?.monitor : null
  const initial = {
    ...EVERY_MONITOR,
    monitors: monitor ? [monitor] : null,
    networks: network ? [network] : null,
    watches: watch ? [watch] : null,
    addresses: address ? [address] : null,
    keys: key ? [key] : null,
    severity: silenced?.gate?.criticalWhen ? [silenced.severity] : null,
  }
  const form = <SilenceForm key={JSON.stringify(initial)} initial={initial} onDone={() => navigate(paths.silences())} />
  return (
    <Page title="New silence" parent={PARENT}>
      {isOfWarning ? <Loaded query={levels}>{() => form}</Loaded> : form}
    </Page>
  )
}

export const EditSilence = ({ id }: { readonly id: string }) => {
  const [, navigate] = useLocation()
  const query = useApi(SILENCES, {}, { once: true })
  const stored = query.data?.silences.find((silence) => silence.id === id)
  return (
    <Page title={`Edit ${id}`} parent={PARENT} actions={stored?.seed && <CopyAsSeed kind="SILENCE" id={id} />}>
      <Loaded query={query}>
        {() =>
          stored ? (
            <SilenceForm
              key={stored.revision}
              stored={stored}
              initial={stored.match}
              onReload={() => void query.refetch()}
              onDone={() => navigate(paths.silences())}
            />
          ) : (
            <Empty title="There is no such silence">It may have expired, or someone has ended it.</Empty>
          )
        }
      </Loaded>
    </Page>
  )
}

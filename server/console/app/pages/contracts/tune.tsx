import { useState } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { problemsOf, Refusal, WatchSeedNotice } from "../../ui/editing.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Checkbox, Form, TextField } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { errorAt, problemsUnder } from "../../ui/problems.ts"
import { Fold } from "../../ui/schema-form/fold.tsx"
import { labelOf } from "../../ui/schema-form/schema.ts"
import { counted, sentence } from "../../ui/values.tsx"
import { tellOutcome } from "./outcome.ts"
import { type Edit, editedChoice, textOf } from "./tuning.ts"
import {
  type Choices,
  choicesOf,
  DEPOSITS,
  type Entry,
  isAt,
  orNoChoice,
  type Place,
  PUT_WATCH,
  valuesOf,
  type Watch,
  WATCHES,
  watchInput,
} from "./watch.ts"

const PRESETS = graphql(`
  query PresetsToTune {
    networks {
      id
      module
    }
    presets {
      name
      module
      description
      parameters {
        name
        description
        type
        required
        default
      }
    }
  }
`)

type Known = ResultOf<typeof PRESETS>
type Preset = Known["presets"][number]

/**
 * The presets that a watch can use with the sources of these addresses. Of several with one name, it takes the first.
 */
const presetsFor = ({ networks, presets }: Known, entries: ReadonlyArray<Entry>): ReadonlyArray<Preset> => {
  const modules = new Set(entries.map(({ network }) => networks.find(({ id }) => id === network)?.module))
  const usable = presets.filter(({ name, module }) => name !== DEPOSITS && modules.has(module))
  return usable.filter((one) => one === usable.find(({ name }) => name === one.name))
}

const derivedOf = ({ derivedPresets }: Entry): Choices => derivedPresets as Choices

interface FormProps {
  readonly watch: Watch
  /** The entry whose presets are edited; undefined for the whole watch. */
  readonly entry: Entry | undefined
  readonly known: Known
  readonly onReload: () => void
  readonly onClose: () => void
}

const TuneForm = ({ watch, entry, known, onReload, onClose }: FormProps) => {
  const [edits, setEdits] = useState<Readonly<Record<string, Edit>>>({})
  const [name, setName] = useState(entry?.name ?? "")
  const [isUsed, setUsed] = useState(false)
  const put = useChange(PUT_WATCH)
  const entries = entry ? [entry] : watch.addresses
  const stored = choicesOf(entry ?? watch)
  const shared = entry ? choicesOf(watch) : {}
  const path = entry ? `addresses.${watch.addresses.indexOf(entry)}.` : ""

  const rows = presetsFor(known, entries).map((preset) => {
    const own = stored[preset.name]
    const edit = edits[preset.name]
    const isDerived = entries.some((one) => preset.name in derivedOf(one))
    const wasOn = own === undefined ? isDerived && shared[preset.name] !== false : own !== false
    const isUsual = entries.some(({ usualPresets }) => usualPresets.includes(preset.name))
    const isInherited = own === undefined ? wasOn : isUsual && shared[preset.name] !== false
    // Against noise, the server may have chosen a wider limit than the default.
    const chosen = entry && own === undefined ? valuesOf(derivedOf(entry)[preset.name]) : {}
    const inherited = { ...chosen, ...valuesOf(shared[preset.name]) }
    const isTyped = Object.values(edit?.typed ?? {}).some((text) => text.trim() !== "")
    // Any choice ends that widening, so the limit that its field shows is written down.
    const base = isTyped && Object.keys(chosen).length > 0 ? chosen : own
    const choice = edit === undefined ? own : editedChoice(base, isInherited, edit)
    const isOn = edit?.isOn ?? wasOn
    const missing = preset.parameters.filter(
      (one) => edit !== undefined && isOn && one.required && !(one.name in { ...inherited, ...valuesOf(choice) }),
    )
    const exceptions = entry ? 0 : entries.filter((one) => preset.name in choicesOf(one)).length
    return {
      preset,
      own,
      edit,
      choice,
      inherited,
      isOn,
      missing,
      exceptions,
      isListed: wasOn || (own ?? shared[preset.name]) === false,
    }
  })

  const save = () => {
    setUsed(true)
    if (rows.some(({ missing }) => missing.length > 0)) return
    const all = { ...stored, ...Object.fromEntries(rows.map(({ preset, choice }) => [preset.name, choice])) }
    const presets = orNoChoice(
      Object.fromEntries(Object.entries(all).filter(([, one]) => one !== undefined)) as Choices,
    )
    const before = watchInput(watch)
    const tuned = (one: (typeof before.addresses)[number]) =>
      isAt(one, entry!) ? { ...one, name: name.trim() || null, presets } : one
    const input = entry ? { ...before, addresses: before.addresses.map(tuned) } : { ...before, presets }
    put.mutate({ input }, { onSuccess: () => (void tellOutcome(watch.id, entry), onClose()) })
  }

  const problems = problemsUnder(problemsOf(put.error), `${path}presets`)
  const rowOf = ({ preset, own, edit, inherited, isOn, missing, exceptions }: (typeof rows)[number]) => {
    const change = (more: Edit) => setEdits({ ...edits, [preset.name]: { ...edit, ...more } })
    return (
      <fieldset key={preset.name} className="contract-preset" aria-label={labelOf(preset.name)}>
        <Checkbox isSelected={isOn} onChange={(isTicked) => change({ isOn: isTicked })}>
          <strong>{labelOf(preset.name)}</strong> <span className="muted">{preset.description}</span>
        </Checkbox>
        {exceptions > 0 && (
          <p className="hint">{counted(exceptions, "address has", "addresses have")} a choice that overrides this.</p>
        )}
        {isOn && preset.parameters.length > 0 && (
          <div className="contract-values">
            {preset.parameters.map((one) => (
              <TextField
                key={one.name}
                label={labelOf(one.name)}
                isRequired={one.required}
                isCode={one.type === "address"}
                placeholder={textOf(inherited[one.name]) || (one.default ?? undefined)}
                description={sentence(one.description)}
                value={edit?.typed?.[one.name] ?? textOf(valuesOf(own)[one.name])}
                onChange={(text) => change({ typed: { ...edit?.typed, [one.name]: text } })}
                error={
                  isUsed && missing.includes(one)
                    ? "This needs a value."
                    : errorAt(problems, `${preset.name}.${one.name}`)
                }
              />
            ))}
          </div>
        )}
      </fieldset>
    )
  }
  const isIncomplete = isUsed && rows.some(({ missing }) => missing.length > 0)
  const hasLimit = ({ preset }: (typeof rows)[number]) => Number(preset.parameters.length > 0)
  const listed = rows.filter(({ isListed }) => isListed).toSorted((a, b) => hasLimit(b) - hasLimit(a))
  return (
    <Form onSubmit={save}>
      <WatchSeedNotice seed={watch.seed} />
      <p className="muted">
        {entry
          ? `These choices override those of the watch ${watch.id}. An empty field keeps the value that it shows.`
          : "These choices hold for each address that a preset fits, unless it has its own."}
        {entry?.inspectedAt === null && " It is not inspected yet, so the presets that fit it are not known."}
      </p>
      {entry && (
        <TextField label="Name" value={name} onChange={setName} error={errorAt(problemsOf(put.error), `${path}name`)} />
      )}
      {listed.map(rowOf)}
      <Fold title="Other presets" isNeeded={listed.length === 0 || isIncomplete}>
        {rows.filter(({ isListed }) => !isListed).map(rowOf)}
      </Fold>
      <Refusal error={put.error} fields={[`${path}name`]} onReload={onReload} />
      <div className="row end contract-save">
        {isIncomplete && (
          <p className="field-error" role="alert">
            A ticked preset needs a value.
          </p>
        )}
        <Button onPress={onClose}>Cancel</Button>
        <Button type="submit" variant="primary" isPending={put.isPending}>
          Save
        </Button>
      </div>
    </Form>
  )
}

interface Props {
  readonly watch: string
  /** The address whose presets are edited; undefined for the whole watch. */
  readonly place?: Place
  readonly title: string
}

const Stored = ({ watch: id, place, onClose }: Omit<Props, "title"> & Pick<FormProps, "onClose">) => {
  const query = useApi(WATCHES, {}, { once: true })
  const presets = useApi(PRESETS, {}, { once: true })
  const watch = query.data?.watches.find((one) => one.id === id)
  const entry = place && watch?.addresses.find((one) => isAt(one, place))
  return (
    <Loaded query={query}>
      {() =>
        watch === undefined || (place !== undefined && entry === undefined) ? (
          <Empty title="Someone has removed it" action={<Button onPress={onClose}>Close</Button>} />
        ) : (
          <Loaded query={presets}>
            {(known) => (
              <TuneForm
                key={watch.revision}
                {...{ watch, entry, known, onClose }}
                onReload={() => void query.refetch()}
              />
            )}
          </Loaded>
        )
      }
    </Loaded>
  )
}

/** Edits the presets and limits of one address, or of a whole watch. */
export const TuneButton = ({ title, ...props }: Props) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button aria-label={`Tune ${title}`} onPress={() => setOpen(true)}>
        Tune
      </Button>
      {isOpen && (
        <Dialog title={`Tune ${title}`} onClose={() => setOpen(false)}>
          <Stored {...props} onClose={() => setOpen(false)} />
        </Dialog>
      )}
    </>
  )
}

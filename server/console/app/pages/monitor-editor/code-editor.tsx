import { autocompletion } from "@codemirror/autocomplete"
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands"
import { syntaxHighlighting } from "@codemirror/language"
import { setDiagnostics } from "@codemirror/lint"
import { Compartment } from "@codemirror/state"
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view"
import { useEffect, useEffectEvent, useRef } from "react"
import type { Problem } from "../../api/request.ts"
import { cel, complete, type Vocabulary } from "./cel.ts"

export interface CodeEditorProps {
  /** The label, the hint and the error have this id with a suffix. */
  readonly id: string
  /** The first text. It is read once, so to replace it, give the editor another key. */
  readonly value: string
  readonly onChange: (value: string) => void
  readonly example: string
  /** A whole document with numbered lines, instead of an expression. */
  readonly isDocument?: boolean
  readonly vocabulary: Vocabulary | undefined
  readonly problems: ReadonlyArray<Problem>
  /** Whether the problems are those of this text. */
  readonly isChecked: boolean
}

const nonce = document.querySelector<HTMLMetaElement>("meta[property=csp-nonce]")?.content ?? ""

const validity = new Compartment()
const suggestion = new Compartment()

/** Gives each token the class of its kind, so that the style sheet can follow the theme. */
const classes = syntaxHighlighting({ style: ([tag]) => `editor-token-${tag}` })

/** The editor of an expression or a document. Tab is not bound, so it leaves the editor. */
export default function CodeEditor({
  id,
  value,
  onChange,
  example,
  isDocument,
  vocabulary,
  problems,
  isChecked,
}: CodeEditorProps) {
  const parent = useRef<HTMLDivElement>(null)
  const view = useRef<EditorView>(null)
  const report = useEffectEvent(onChange)
  const completions = useEffectEvent((context: Parameters<typeof complete>[1]) =>
    vocabulary === undefined ? null : complete(vocabulary, context),
  )
  const create = useEffectEvent(
    () =>
      new EditorView({
        parent: parent.current!,
        doc: value,
        extensions: [
          EditorView.cspNonce.of(nonce),
          EditorView.lineWrapping,
          EditorView.contentAttributes.of({
            id,
            "aria-labelledby": `${id}-label`,
            "aria-describedby": `${id}-hint ${id}-error`,
            tabindex: "0",
          }),
          validity.of([]),
          isDocument ? lineNumbers() : cel,
          classes,
          history(),
          keymap.of([...defaultKeymap, ...historyKeymap]),
          suggestion.of([]),
          autocompletion({ override: [(context) => completions(context)], icons: false, interactionDelay: 0 }),
          EditorView.updateListener.of(({ docChanged, state }) => docChanged && report(state.doc.toString())),
        ],
      }),
  )
  useEffect(() => {
    view.current = create()
    return () => view.current?.destroy()
  }, [])
  useEffect(() => {
    view.current!.dispatch({ effects: suggestion.reconfigure(example === "" ? [] : placeholder(`e.g. ${example}`)) })
  }, [example])

  const marks = isChecked ? JSON.stringify(problems) : null
  const mark = useEffectEvent(() => {
    const { state } = view.current!
    // The editor counts a Windows line break as one character.
    const at = (offset: number) => Math.min(value.slice(0, offset).replaceAll("\r\n", "\n").length, state.doc.length)
    const diagnostics = problems.map(({ message, start = 0, end = value.length }) => ({
      from: at(start),
      to: at(end),
      severity: "error" as const,
      message,
    }))
    view.current!.dispatch(setDiagnostics(state, isDocument ? [] : diagnostics), {
      effects: validity.reconfigure(EditorView.contentAttributes.of({ "aria-invalid": `${problems.length > 0}` })),
    })
  })
  useEffect(() => void (marks !== null && mark()), [marks])

  return <div ref={parent} className="editor-code" />
}

// The messages of api/v1/starling.proto, as JSON. Integers of 64 bits are strings. Fields hold JSON by dotted path.

/**
 * @typedef {{kind: string, namespace: string, name: string}} Key
 * @typedef {Record<string, string>} Fields
 * @typedef {"good" | "busy" | "warning" | "critical" | "idle"} Tone
 * @typedef {import("preact").ComponentChildren} Children
 * @typedef {{user: string, context: string, namespace: string}} Session
 *
 * @typedef {{machine: string, timeMs: string, unreachable: string[], voters: number, majority: number, askManager: string}} View
 * @typedef {{key: Key, rev: string, fields: Fields, status: Fields, verdict: string, phase: string, createdMs: string}} Item
 * @typedef {{name: string, machine: string, restarts: string}} GroupedPod
 * @typedef {{verdict: string, phase: string, severity: string, revision: string, count: number, first: GroupedPod[]}} PodGroup
 * @typedef {{
 *   object: Item, severity: string, pods: PodGroup[], urls?: string[], state?: string, ready?: number, wanted?: number,
 *   fork?: {source: string, endsMs: string}
 * }} Summary
 * @typedef {{
 *   object: Key, code: string, severity: string, rule: string, remedy: string, command: string, sinceMs: string,
 *   figures: Record<string, string>, headline?: string, detail?: string, causeId?: string
 * }} Finding
 * @typedef {{id: string, finding: Finding, affected: number, intended: boolean, silenced?: boolean, effects?: Problem[]}} Problem
 * @typedef {{
 *   name: string, address: string, alive: boolean, voter: boolean, phase: string, rank: string, version: string, pods: number,
 *   cpuMilli: string, memory: string, usedCpuMilli: string, usedMemory: string
 * }} Machine
 * @typedef {{objects: Summary[], problems: Problem[], moreProblems: number, partial: boolean, machines: Machine[], view: View}} Overview
 *
 * @typedef {{
 *   step: string, target: boolean, state: string, machine: string, message: string, waitsFor: string, requires: string[],
 *   startedMs: string, finishedMs: string
 * }} Step
 * @typedef {{object: Item, goal: string, steps: Step[], findings: Finding[], severity: string}} ObjectState
 * @typedef {{path: string, revision: string, requests: string, perSecond: number, errorRate: number, p50Ms: number, p99Ms: number}} Figures
 * @typedef {{objects: ObjectState[], traffic?: {figures: Figures[]}}} Status
 * @typedef {{verdict: string, cause: Finding, findings: Finding[], description: string, lastEdit: string}} Why
 *
 * @typedef {{path: string, old: string, new: string}} FieldDiff
 * @typedef {{
 *   key?: Key, rev: string, change: string, changeSet: string, author: string, timeMs: string, message: string, refused: string,
 *   deletes: boolean, current: boolean, diff: FieldDiff[], snapshots: Key[]
 * }} HistoryEntry
 * @typedef {{
 *   number: number, changeSet: string, author: string, timeMs: string, message: string, commit: string, outcome: string, failure: string,
 *   changes: (HistoryEntry & {key: Key})[], newest: boolean
 * }} Revision
 * @typedef {{step: string, action: string, machine: string, because: string[], blocked: string}} PlanStep
 * @typedef {{
 *   key: Key, result: string, diff: FieldDiff[], steps: PlanStep[], fromMachine: string, toMachine: string, gap: string, concerns: string[]
 * }} ObjectPlan
 * @typedef {{objects: ObjectPlan[], warnings: string[]}} Plan
 * @typedef {{plan: Plan, omitted?: string[], notes?: string[]}} Proposal
 * @typedef {{outcomes: {key: Key, rev: string, result: string}[], heldBy: string, alone: boolean, warnings: string[]}} Applied
 *
 * @typedef {{name: string, values: (number | string)[]}} Values a gap is "NaN"
 * @typedef {{startMs: string, stepMs: string, series: Values[], missing: Record<string, string>}} Series
 * @typedef {{timeNs: string, stream: string, line: string, pod: string, container: string, machine: string, resolves: boolean}} LogLine
 * @typedef {{sources: LogLine[], sourceOf: number[], timesNs: string[], lengths: number[], text: string}} LogBatch
 * @typedef {{key: Key, machine: string, name: string, role: string, timeMs: string, used: string, size: string,
 *   sync?: string, syncPercent?: string, countedMs?: string, own?: string}} VolumeData
 */

export {};

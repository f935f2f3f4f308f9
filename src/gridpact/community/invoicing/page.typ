// A4 pages from the texts that `pdf.py` writes. Texts of users stay text: they arrive as strings.
#let d = json(bytes(sys.inputs.page))
#let logo = bytes(json(bytes(sys.inputs.logo)))
#let green = rgb("#1f7a4d")
#let grey = rgb("#5b6762")
#let light = rgb("#c9d1cd")

#let files = json(bytes(sys.inputs.files))
#set document(title: d.title, author: d.community, description: d.subject, keywords: if files.len() > 0 { "Factur-X" } else { () })
#set text(font: ("Open Sans", "Liberation Sans", "DejaVu Sans"), size: 9.5pt, lang: d.language, number-width: "tabular")
#set par(leading: 0.55em)
#let small(body) = text(8pt, grey, body)
#let lines(items) = items.map(item => [#item]).join(linebreak())

#let margin = (left: 25mm, right: 20mm, top: 20mm, bottom: 18mm)
#set page(
  paper: "a4",
  margin: margin,
  footer: context {
    let last = counter(page).final().first()
    if last > 1 {
      let number = d.page.replace("{page}", str(here().page())).replace("{pages}", str(last))
      small[#d.title #h(1fr) #number]
    }
  },
)

#for file in files {
  pdf.attach(file.name, bytes(file.data), relationship: file.relationship, mime-type: file.type, description: file.name)
}

// The address lies where the window of an envelope shows it (DIN 5008, form B).
#block(height: 75mm, width: 100%, {
  let size = if d.community.len() > 50 { 11pt } else if logo.len() > 0 { 13pt } else { 17pt }
  let name = text(size, green, weight: "semibold", d.community)
  if logo.len() > 0 {
    let picture = image.with(logo, format: "png", alt: d.community)
    let fitted = context if measure(picture(height: 18mm)).width > 45mm { picture(width: 45mm) } else { picture(height: 18mm) }
    name = grid(columns: (auto, 1fr), column-gutter: 4mm, align: horizon, fitted, name)
  }
  grid(
    columns: (1fr, auto), column-gutter: 8mm, align: (left, right),
    name, small(lines(d.community_lines)),
  )
  place(top + left, dy: 29mm, block(width: 80mm, height: 40mm, {
    text(6.5pt, grey, d.sender)
    v(2.5mm, weak: true)
    text(10.5pt, lines(d.member_lines))
  }))
})

#text(15pt, weight: "semibold", d.title)
#v(3mm, weak: true)
#small(lines(d.facts))
#if d.introduction.len() > 0 { block(lines(d.introduction)) }

#block(fill: green.lighten(90%), inset: 5mm, radius: 2mm, width: 100%, grid(
  columns: (auto, 1fr), column-gutter: 10mm, align: horizon,
  stack(spacing: 3.5mm, lines(d.due.split(" · ")), text(23pt, weight: "semibold", d.sum)),
  {
    if d.account != none [#strong(d.account.summary) ]
    for sentence in d.sentences {
      for (i, part) in sentence.enumerate() { if calc.odd(i) { strong(part) } else [#part] }
      [ ]
    }
  },
))
#if d.preview != "" { text(weight: "semibold", d.preview) }

#let remarks = {
  block(small(lines(d.notes)))
  if d.account != none {
    block(breakable: false, stroke: 0.5pt + light, inset: 3mm, radius: 2mm, width: 100%, grid(
      columns: (1fr, auto, auto), column-gutter: 6mm, row-gutter: 2mm, align: (left, left, right),
      grid.cell(rowspan: 3)[*#d.account.title* \ #small(d.account.note)],
      ..d.account.rows.slice(0, -1).flatten(), ..d.account.rows.last().map(strong),
    ))
  }
  if d.closing.len() > 0 { block(lines(d.closing)) }
}

// The highest bar of the chart gets the room that is left on the page, within these bounds.
#let (bar-min, bar-max) = (8mm, 22mm)
#let chart(height) = if d.chart != none {
  let dot(colour) = box(width: 2mm, height: 2mm, fill: colour)
  block(breakable: false, width: 100%, {
    text(weight: "semibold", d.chart.title)
    h(1fr)
    small(d.chart.legend.zip((green, light)).map(((name, colour)) => [#dot(colour) #name]).join[ #h(3mm) ])
    grid(
      columns: (1fr,) * d.chart.bars.len(), rows: (height, auto), column-gutter: 0.8mm, row-gutter: 1mm, align: bottom + center,
      ..d.chart.bars.map(((_, shared, other)) => stack(
        rect(width: 100%, height: height * other / 1000, fill: light),
        rect(width: 100%, height: height * shared / 1000, fill: green),
      )),
      ..d.chart.bars.map(((label, _, _)) => text(5.5pt, grey, label)),
    )
  })
}

#let payment-and-check = block(breakable: false, width: 100%, grid(
  columns: (1fr, 60mm), column-gutter: 8mm,
  if d.payment != none {
    let words = [*#d.payment.title* \ #lines(d.payment.lines)]
    if d.payment.code == "" { words } else {
      grid(
        columns: (auto, 1fr), column-gutter: 4mm,
        image(bytes(d.payment.code), format: "svg", width: 27mm, alt: d.payment.title), words,
      )
    }
  },
  if d.check != none {
    let (title, code, explanation) = d.check
    [*#title* #text(11pt, green, weight: "semibold", code) \ #small(explanation)]
  },
))

#let cells((what, details, quantity, price, amount), note: small) = (
  { [#what]; if details != "" { h(2mm); note(details) } }, quantity, price, amount,
)
#let rows = d.rows.map(cells)
#let last-item = rows.len() - 1
#if d.correction != none {
  let (title, rows: corrections, reasons, effect) = d.correction
  let wide(body) = (table.cell(colspan: 4, body),)
  let words = reasons.map(reason => [#reason]) + if effect == "" { () } else { (strong(effect),) }
  rows.push(wide(text(green, weight: "semibold", title)))
  // A box keeps the days together if they need a line of their own.
  rows += corrections.map(cells.with(note: details => box(small(details))))
  // The heading stays with a single correction.
  last-item = rows.len() - if corrections.len() > 1 { 1 } else { 2 }
  if words.len() > 0 { rows.push(wide(words.join(linebreak()))) }
}
#for (i, (label, amount)) in d.totals.enumerate() {
  let weight = if i + 1 == d.totals.len() { "semibold" } else { "regular" }
  rows.push((table.cell(colspan: 3, text(weight: weight, label)), text(weight: weight, amount)))
}

// Typst keeps rows on one page only under a cell that spans them, so the table has an empty fifth
// column for that cell. Its empty last row reserves room on that page for what follows the table.
#let draw-table(rows, padding, kept-from: none, reserved: 0mm) = table(
  columns: (1fr, auto, auto, auto, 0mm),
  align: (left, right, right, right, right),
  stroke: (x, y) => if x < 4 and y <= rows.len() { (bottom: 0.5pt + light) },
  inset: (x, _) => if x == 4 { 0mm } else { (left: if x > 0 { 4mm } else { 0mm }, right: 0mm, y: padding) },
  table.header(..d.header.map(small), []),
  ..for (i, row) in rows.enumerate() {
    row
    if kept-from == none or i < kept-from { ([],) }
    if i == kept-from { (table.cell(rowspan: rows.len() - i + 1, breakable: false)[],) }
  },
  table.cell(colspan: 4, inset: 0mm, block(height: reserved)),
)

// No page may hold only notes or the check code. The rows move closer together if that saves the
// second page, and otherwise the last item and the totals go there too.
#let (padding-min, padding-max) = (1.2mm, 2.2mm)
#context {
  let height-of(body) = measure(body, width: page.width - margin.left - margin.right).height
  let chart-text = height-of(chart(0mm))
  let bars = if d.chart == none { 0mm } else { bar-min }
  let gaps = 3 * par.spacing.to-absolute() + 0.5mm // with a reserve for rounding
  let ending = height-of(remarks) + chart-text + bars + height-of(payment-and-check) + gaps
  let bottom = page.height - margin.bottom
  let start = here().position().y + par.spacing.to-absolute()
  let excess = start + height-of(draw-table(rows, padding-max)) + ending - bottom
  let padding = padding-max - calc.max(0mm, excess + 0.1mm) / (2 * (rows.len() + 1))
  if padding < padding-min { padding = padding-max }

  if height-of(draw-table(rows.slice(last-item), padding)) + ending < bottom - margin.top {
    draw-table(rows, padding, kept-from: last-item, reserved: ending)
    v(-ending)
    remarks
    block(height: 1fr, width: 100%, layout(room => {
      chart(calc.max(bar-min, calc.min(bar-max, room.height - chart-text)))
    }))
  } else { // The office's own texts are too long to share a page with the rest.
    draw-table(rows, padding)
    remarks
    chart(bar-max)
    v(1fr)
  }
  payment-and-check
}

// A Swiss QR-bill must lie at the lower edge of a sheet, at its full size.
#if d.payment != none and d.payment.slip != "" {
  page(footer: none, margin: (bottom: 0mm), {
    text(15pt, weight: "semibold", d.title)
    v(3mm, weak: true)
    small(lines(d.facts))
    place(bottom + left, dx: -25mm, image(bytes(d.payment.slip), format: "svg", width: 210mm, alt: d.payment.title))
  })
}

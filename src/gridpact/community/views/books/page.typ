// A letter or report from the data that `pdf.py` writes. Users' texts arrive as strings and stay text.
#let d = json(bytes(sys.inputs.page))
#let green = rgb("#1f7a4d")
#let grey = rgb("#5b6762")
#let light = rgb("#c9d1cd")

#set document(title: d.title, author: d.community)
#set text(font: ("Open Sans", "Liberation Sans", "DejaVu Sans"), size: 9.5pt, lang: d.language, number-width: "tabular")
#set par(leading: 0.55em)
#let small(body) = text(8pt, grey, body)
#let bold(body) = text(weight: "semibold", body)
#let lines(items) = items.map(item => [#item]).join(linebreak())

#set page(
  paper: "a4",
  margin: (left: 25mm, right: 20mm, top: 20mm, bottom: 18mm),
  footer: context {
    let last = counter(page).final().first()
    if last > 1 {
      let number = d.page.replace("{page}", str(here().page())).replace("{pages}", str(last))
      small[#d.title #h(1fr) #number]
    }
  },
)

// The address lies where the window of an envelope shows it (DIN 5008, form B).
#block(height: if d.recipient.len() > 0 { 75mm } else { auto }, width: 100%, {
  let size = if d.community.len() > 50 { 11pt } else { 17pt }
  grid(
    columns: (1fr, auto), column-gutter: 8mm, align: (left, right),
    text(size, green, weight: "semibold", d.community), small(lines(d.sender.slice(1) + d.contact)),
  )
  if d.recipient.len() > 0 {
    place(top + left, dy: 29mm, block(width: 80mm, height: 40mm, {
      text(6.5pt, grey, d.sender.join(", "))
      v(2.5mm, weak: true)
      text(10.5pt, lines(d.recipient))
    }))
  }
})

#text(15pt, weight: "semibold", d.title)
#v(3mm, weak: true)
#small(d.issued)

#for part in d.parts {
  if type(part) == str {
    par(part)
  } else if "rows" in part {
    block(above: 7mm, below: 2mm, sticky: true, text(11pt, weight: "semibold", part.title))
    table(
      columns: part.numeric.enumerate().map(((i, _)) => if i == part.wide { 1fr } else { auto }),
      align: part.numeric.map(numeric => if numeric { right } else { left }),
      stroke: (_, _) => (bottom: 0.5pt + light),
      inset: (x, _) => (left: if x > 0 { 4mm } else { 0mm }, right: 0mm, y: 1.8mm),
      table.header(..part.header.map(small)),
      ..part.rows.enumerate().map(((i, row)) => if i in part.subtotals { row.map(bold) } else { row }).flatten(),
      ..part.total.map(bold),
    )
  } else {
    block(breakable: false, above: 10mm, below: 10mm, grid(
      columns: (auto, 1fr), column-gutter: if part.code != "" { 4mm } else { 0mm },
      if part.code != "" { image(bytes(part.code), format: "svg", width: 27mm, alt: part.lines.first()) },
      lines(part.lines),
    ))
  }
}

// A Swiss QR-bill must lie at the lower edge of a sheet, at its full size.
#for slip in d.slips {
  page(footer: none, margin: (bottom: 0mm), {
    text(15pt, weight: "semibold", slip.title)
    place(bottom + left, dx: -25mm, image(bytes(slip.picture), format: "svg", width: 210mm, alt: slip.title))
  })
}

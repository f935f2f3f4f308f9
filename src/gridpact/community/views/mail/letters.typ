// Letters from the data that `letters.py` writes, with the letterhead of `../books/page.typ`.
// Users' texts arrive as strings and stay text.
#let d = json(bytes(sys.inputs.mailing))
#let green = rgb("#1f7a4d")
#let grey = rgb("#5b6762")

#set document(title: d.title, author: d.community)
#set text(font: ("Open Sans", "Liberation Sans", "DejaVu Sans"), size: 10.5pt, lang: d.language)
#set par(leading: 0.6em)
#set page(paper: "a4", margin: (left: 25mm, right: 20mm, top: 20mm, bottom: 18mm))
#let small(body) = text(8pt, grey, body)
#let lines(items) = items.map(item => [#item]).join(linebreak())

#for letter in d.letters {
  pagebreak(weak: true)
  // The address lies where the window of an envelope shows it (DIN 5008, form B).
  block(height: 75mm, width: 100%, {
    let size = if d.community.len() > 50 { 11pt } else { 17pt }
    grid(
      columns: (1fr, auto), column-gutter: 8mm, align: (left, right),
      text(size, green, weight: "semibold", d.community), small(lines(d.sender.slice(1) + d.contact)),
    )
    place(top + left, dy: 29mm, block(width: 80mm, height: 40mm, {
      text(6.5pt, grey, d.sender.join(", "))
      v(2.5mm, weak: true)
      lines(letter.recipient)
    }))
  })
  par(text(15pt, weight: "semibold", d.title))
  v(3mm, weak: true)
  par(small(d.issued))
  for part in letter.parts {
    if type(part) == str {
      par(lines(part.split("\n")))
    } else {
      // People type the address from paper, so its font tells l from I and 0 from O.
      let (start, token) = (part.url.split("/").slice(0, -1).join("/"), part.url.split("/").last())
      block(breakable: false, above: 8mm, below: 8mm, grid(
        columns: (auto, 1fr), column-gutter: 8mm, align: horizon,
        image(bytes(part.code), format: "svg", width: 34mm, alt: part.url),
        text(font: "DejaVu Sans Mono", 10pt, lines((start + "/", token))),
      ))
    }
  }
}

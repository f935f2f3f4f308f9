// Sets texts with the fonts of `page.typ`. The compiler fails on one that no font can display.
#let texts = json(bytes(sys.inputs.texts))
#set document(title: "Font check", author: texts)
#set text(font: ("Open Sans", "Liberation Sans", "DejaVu Sans"))
#for item in texts { par(item) }
